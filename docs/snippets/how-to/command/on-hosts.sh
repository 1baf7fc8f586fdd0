NATS_URL=${NATS_URL:-nats://127.0.0.1:4222}

# On each machine:
rearguard host --connection "$NATS_URL" --name tax --worker tax.worker.js >&2 &

# Where the tasks are:
rearguard run --nats "$NATS_URL" --name tax --ordered orders.ndjson

# The host would wait for the next run.
kill $!
wait
