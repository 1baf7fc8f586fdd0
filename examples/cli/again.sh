rearguard run tax.worker.js orders.ndjson --dead dead.ndjson > results.ndjson

jq --compact-output '.task // empty | .net = -.net' dead.ndjson |
  rearguard run tax.worker.js >> results.ndjson
