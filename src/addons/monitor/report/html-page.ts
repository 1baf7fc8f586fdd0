import { script, style } from '#report-page';
import type { RunRecord } from './run-recorder.js';

/** Renders the report as a self-contained HTML document. */
export const htmlPage = (record: RunRecord, metadata: object): string => `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>rearguard: run report</title>
<style>${style}</style>
<body>
<script type="application/json" id="run">${JSON.stringify({ ...metadata, ...record }, rounded).replaceAll('<', '\\u003c')}</script>
<script>${script}</script>
</html>
`;

/** Microseconds are enough, and make the page smaller. */
const rounded = (_name: string, value: unknown): unknown =>
  typeof value === 'number' && !Number.isInteger(value) ? Number(value.toFixed(3)) : value;
