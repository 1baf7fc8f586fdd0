#!/usr/bin/env bash
# Node 20.20.2 cannot read any part of a message from `v8.serialize` of Node 24.16.0 if it holds a regular expression
# with a modifier. Both write version 15 of the format, so a check of that version does not tell.
#
# The receiver compiles each pattern while it reads. Serialize each value of a batch by itself.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
for version in 20.20.2 24.16.0; do
  micromamba create --yes --quiet --prefix "$dir/$version" --override-channels --channel conda-forge "nodejs==$version" >/dev/null
done
24.16.0/bin/node --eval "fs.writeFileSync('message', v8.serialize(['first', /(?i:a)b/, 'last']))"
20.20.2/bin/node --eval "
  const message = fs.readFileSync('message');
  const formats = [message[1], v8.serialize(0)[1]];
  console.log(process.version, { formats });
  assert.deepEqual(formats, [15, 15]);
  assert.throws(() => v8.deserialize(message), (error) => {
    console.log(String(error));
    return /Invalid group/.test(error.message);
  });
"
