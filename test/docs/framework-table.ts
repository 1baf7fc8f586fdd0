import { withTable } from '../support/generated-table.js';
import { read } from './pages.js';

const PLUGIN = '`bundleWorkers.vite()`';

/** The tests of `test/compat/frameworks` run each of them. Its version is that of its example. */
const FRAMEWORKS = [
  { name: 'SvelteKit', folder: 'sveltekit', from: '@sveltejs/kit', setting: PLUGIN },
  { name: 'Astro', folder: 'astro', from: 'astro', setting: PLUGIN },
  { name: 'React Router', folder: 'react-router', from: 'react-router', setting: PLUGIN },
  { name: 'Nuxt', folder: 'nuxt', from: 'nuxt', setting: '`bundleWorkers.rollup()`' },
  {
    name: 'Next.js',
    folder: 'nextjs',
    from: 'next',
    setting: '`() => new Worker(…)`',
    development: 'yes; restart after editing the worker',
  },
  { name: 'NestJS', folder: 'nestjs', from: '@nestjs/core', setting: 'none' },
  {
    name: 'NestJS',
    folder: 'nestjs-rspack',
    from: '@nestjs/core',
    setting: 'with Rspack, a second entry',
    development: 'not tested',
  },
  { name: 'Angular', folder: 'angular', from: '@angular/core', setting: 'none, with `() => new Worker(…)`' },
];

/** Inserts the table of frameworks into a page. */
export const withFrameworks = (page: string): string =>
  withTable(page, 'frameworks', () => [
    ['', 'Configuration', 'Development', 'Production'],
    ...FRAMEWORKS.map(({ name, folder, from, setting, development = 'yes' }) => {
      const { dependencies, devDependencies } = JSON.parse(
        read(`examples/integrations/frameworks/${folder}/package.json`),
      );
      return [`${name} ${{ ...dependencies, ...devDependencies }[from]}`, setting, development, 'yes'];
    }),
  ]);
