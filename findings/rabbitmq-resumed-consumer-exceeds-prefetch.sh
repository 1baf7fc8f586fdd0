#!/usr/bin/env bash
# A consumer of a classic queue that is cancelled and resumed under the same tag gains a prefetch window each time.
#
# amqplib 2.4.4, RabbitMQ 3.10.8 and 4.2.5. The growth appears when the earlier messages are acknowledged after the
# consumer has resumed. With a new tag, the limit holds.
set -euo pipefail
dir=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts amqplib@2.4.4
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'amqplib';
const connection = await connect(process.argv[2]);
const { version } = connection.connection.serverProperties;
console.log('RabbitMQ', version, 'amqplib 2.4.4');
const admin = await connection.createConfirmChannel();
async function heldAfterEachResume(queue, tagOf) {
  await admin.assertQueue(queue);
  for (let id = 0; id < 500; id++) admin.sendToQueue(queue, Buffer.from(`${id}`));
  await admin.waitForConfirms();
  const channel = await connection.createChannel();
  await channel.prefetch(10);
  const [held, seen] = [[], []];
  for (let round = 0; round < 4; round++) {
    const old = held.splice(0);
    await channel.consume(queue, (message) => held.push(message), { consumerTag: tagOf(round) });
    for (const message of old) channel.ack(message);
    await sleep(500);
    await channel.cancel(tagOf(round));
    seen.push(held.length);
  }
  console.log(`${queue}, prefetch 10: ${seen.join(', ')} unacknowledged messages`);
  return seen;
}
assert.deepEqual(await heldAfterEachResume('same tag', () => 'c'), [10, 20, 30, 40]);
assert.deepEqual(await heldAfterEachResume('new tag', (round) => `c${round}`), [10, 10, 10, 10]);
await connection.close();
JS
free_port() { node -e "const s = net.createServer().listen(0, () => { console.log(String(s.address().port)); s.close(); })"; }
port=$(free_port)
echo "listeners.tcp.1 = 127.0.0.1:$port" > rabbitmq.conf
export HOME=$dir LANG=C.UTF-8 RUNNING_UNDER_SYSTEMD=true ERL_EPMD_ADDRESS=127.0.0.1 ERL_EPMD_PORT=$(free_port)
export RABBITMQ_NODENAME=rabbit@localhost RABBITMQ_DIST_PORT=$(free_port) RABBITMQ_CONFIG_FILE=$dir/rabbitmq.conf
export RABBITMQ_CONF_ENV_FILE=$dir/none RABBITMQ_ENABLED_PLUGINS_FILE=$dir/plugins
export RABBITMQ_MNESIA_BASE=$dir/data RABBITMQ_LOG_BASE=$dir/logs
export RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS='+S 1 -kernel inet_dist_use_interface {127,0,0,1}'
epmd &
until epmd -names >/dev/null 2>&1; do kill -0 $!; sleep 0.1; done
"${RABBITMQ_SERVER_BIN:-/usr/lib/rabbitmq/bin/rabbitmq-server}" >log 2>&1 &
until grep -qs 'completed with' log; do kill -0 $!; sleep 0.1; done
node try.mjs "amqp://127.0.0.1:$port"
