import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { serveExample } from '../support/app.js';
import { type Engine, evaluateAsJson, startEngine } from '../support/engine.js';

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

let engine: Engine;
beforeAll(async () => {
  engine = await startEngine();
});
afterAll(() => engine?.close());

async function openExample(name: string) {
  const served = await serveExample(`examples/demos/${name}`, `build/browser/${name}`, { isolated: false });
  onTestFinished(() => served.close());
  const tab = await engine.open(served.url);
  onTestFinished(() => tab.close());
  const evaluate = (expression: string) => evaluateAsJson(tab, expression);
  return {
    run: (action: () => unknown) => evaluate(`(${action})()`),
    text: (selector: string) => evaluate(`document.querySelector('${selector}')?.textContent`),
    async accessibilityViolations() {
      await evaluate(`void window.eval(${JSON.stringify(AXE)})`);
      return evaluate('(await axe.run()).violations.map(({ id }) => id)');
    },
  };
}

test('the typeahead answers the latest query despite a typo', async () => {
  const page = await openExample('typeahead');
  await expect.poll(() => page.text('#pool')).toContain('Workers');

  await page.run(() => {
    const input = document.getElementById('query') as HTMLInputElement;
    for (const query of ['Paris', '', 'Amsterdan']) {
      input.value = query;
      input.dispatchEvent(new Event('input'));
    }
  });

  await expect.poll(() => page.text('#status')).toBe('Best match: Amsterdam');
  expect(await page.text('.region')).toContain('Netherlands');
  expect(await page.text('#matches')).not.toContain('Paris');
  expect(await page.accessibilityViolations()).toEqual([]);
});

test('the image pipeline survives a corrupt file, can be cancelled, and accepts a dropped photo', async () => {
  const page = await openExample('image-pipeline');
  await expect.poll(() => page.text('#status')).toBe('7 done, 1 failed, 0 cancelled');
  expect(await page.text('.failed + .name')).toBe('corrupt.jpg');
  expect(await page.accessibilityViolations()).toEqual([]);

  await page.run(() => {
    document.getElementById('filter')?.dispatchEvent(new Event('change'));
    document.getElementById('cancel')?.click();
  });
  expect(await page.text('#status')).toBe('0 done, 0 failed, 8 cancelled');

  await page.run(async () => {
    const canvas = new OffscreenCanvas(800, 600);
    canvas.getContext('2d')?.fillRect(0, 0, 400, 300);
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([await canvas.convertToBlob()], 'dropped.png'));
    document.dispatchEvent(new DragEvent('drop', { dataTransfer }));
  });
  await expect.poll(() => page.text('#status')).toBe('1 done, 0 failed, 0 cancelled');
  await expect.poll(() => page.run(() => document.images[0]?.naturalWidth)).toBe(400);
});
