/** A plugin that turns a program into a module that exports its code as a string. */
export const programAsText = () => ({
  name: 'program as text',
  generateBundle(_, bundle) {
    const [program] = Object.values(bundle);
    const file = [...program.imports, ...program.dynamicImports].find((name) => !name.startsWith('node:'));
    if (file) this.error(`${program.name} imports ${file}, but an embedded program finds only built-in modules`);
    program.code = `export const code = ${JSON.stringify(program.code.trim())};\n`;
  },
});
