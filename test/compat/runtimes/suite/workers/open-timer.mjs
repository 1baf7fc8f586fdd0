setInterval(() => {}, 1000);

export default (value) => value * 2;
