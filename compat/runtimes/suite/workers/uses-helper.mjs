import { serve } from './helper.mjs';

await serve((value) => value * 2);

export default () => 'not the solver';
