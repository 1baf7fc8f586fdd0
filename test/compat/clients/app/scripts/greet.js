// This comment goes away.
const greetingFor = (name) => `Grüß dich, ${name}`;

console.log(greetingFor(globalThis.name));
