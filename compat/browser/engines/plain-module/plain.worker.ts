export default (task: number): number => 2 * task;
