// Serves the folder `page` with the dev server of Vite, and prints its address. It runs until it is killed.
import { createServer } from 'vite';

const server = await createServer({
  root: 'page',
  configFile: false,
  logLevel: 'error',
  server: { port: 0, hmr: false },
});
await server.listen();
console.log(server.resolvedUrls.local[0]);
