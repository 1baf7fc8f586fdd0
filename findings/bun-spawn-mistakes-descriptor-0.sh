#!/usr/bin/env bash
# In Bun, `spawn` cannot give standard input to a child under another number.
#
# A number in `stdio` is a descriptor of the parent. With 0 in place 3, Node gives the child its standard input as descriptor 3.
# Bun reads 0 as "inherit", so the child gets whatever the parent has as descriptor 3. Standard output in place 4 works in both.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund @oven/bun-linux-x64@1.5.0
cat > main.mjs <<'JS'
import { spawn } from 'node:child_process';
spawn('readlink', ['/proc/self/fd/3', '/proc/self/fd/4'], { stdio: ['ignore', 2, 2, 0, 1] });
JS
touch input other
check() {
  local seen
  seen=$("$3" main.mjs < input 2>&1 > output 3< other | xargs -n 1 basename | xargs)
  echo "$1: the child's descriptors 3 and 4 are: $seen"
  [ "$seen" = "$2" ]
}
check "Node $(node --version)" 'input output' node
check 'Bun 1.5.0' 'other output' node_modules/@oven/bun-linux-x64/bin/bun
