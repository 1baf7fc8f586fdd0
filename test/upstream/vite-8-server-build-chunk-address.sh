#!/usr/bin/env bash
# In a server build of Vite 8, the address of a chunk that a plugin emits is a path from the root of the site, so a worker cannot be started from it. Vite 7 gives a file: URL.
#
# vite 8.4.4 and 7.3.8. Both use `import.meta.ROLLUP_FILE_URL_…`. A plugin for both versions has to answer `resolveFileUrl` itself, before Vite does.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts vite8@npm:vite@8.4.4 vite7@npm:vite@7.3.8
echo "export const name = 'worker';" > worker.mjs
echo "console.log(import.meta.WORKER);" > main.mjs
cat > build.mjs <<'JS'
const emitWorker = {
  name: 'emit-worker',
  transform(code, id) {
    if (!id.endsWith('main.mjs')) return;
    const reference = this.emitFile({ type: 'chunk', id: './worker.mjs' });
    return { code: code.replace('WORKER', `ROLLUP_FILE_URL_${reference}`), map: null };
  },
};
for (const name of ['vite8', 'vite7']) {
  const { build } = await import(name);
  await build({ configFile: false, logLevel: 'error', plugins: [emitWorker], build: { ssr: 'main.mjs', outDir: name } });
}
JS
node build.mjs
seen=$(for name in vite8 vite7; do
  main=$(ls "$name"/main.*js)
  echo "$name: $(node "$main" | sed "s#file://.*/$name/#file:…/#; s#-[A-Za-z0-9_-]*\.#.#")"
done)
echo "$seen"
[ "$seen" = 'vite8: /assets/worker.mjs
vite7: file:…/assets/worker.mjs' ]
