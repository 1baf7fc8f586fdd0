set -e
NATS_URL=${NATS_URL:-nats://127.0.0.1:4222}

echo '"two words"' | rearguard queue add texts --nats "$NATS_URL"
code=0
rearguard run count.worker.ts --nats "$NATS_URL" --queue texts --until-empty || code=$?
rearguard queue dead texts --nats "$NATS_URL"
exit "$code"
