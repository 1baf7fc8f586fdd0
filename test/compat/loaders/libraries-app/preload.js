globalThis.defaultWidth = 0;
