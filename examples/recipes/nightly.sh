echo "\"${GEOCODER_URL:?}\"" |
  ../node_modules/.bin/rearguard run geocode.worker.ts customers.ndjson --worker-data /dev/stdin \
    --journal places.journal --incremental --id id --output places.ndjson "$@" &&
  node load-places.ts
