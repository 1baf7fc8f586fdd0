// Import this file first in the worker file, so that it runs before a library can print.
globalThis.console = new console.Console(process.stderr);
