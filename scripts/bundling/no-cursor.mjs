// Replaces `cli-cursor`, which defines a global when it is imported. The progress board never hides the cursor.
export default {};
