module.exports = (task) => task * task;
