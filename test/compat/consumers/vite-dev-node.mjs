// Runs node/main.js of the current folder through the dev server of Vite, as frameworks do on their servers.
import { createServer } from 'vite';

const server = await createServer({
  configFile: false,
  appType: 'custom',
  logLevel: 'warn',
  server: { middlewareMode: true, ws: false },
});
await server.ssrLoadModule('/node/main.js');
await server.close();
