import { serve } from './helper.mjs';

await serve((value) => value * 2);
