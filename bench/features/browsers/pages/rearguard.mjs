import { openPool } from '../../../../dist/browser/index.js';

const pool = openPool(new URL('/workers/rearguard.js', location.href), { size: 2 });
document.title = await pool.run(1);
await pool.close();
