export default ({ id }) => ({ id: id + 1 });
