#!/usr/bin/env bash
# Closing a channel forgets most of a burst of acknowledgements to a quorum queue, although `close()` resolves.
#
# amqplib 2.4.4, RabbitMQ 3.10.8 and 4.2.5. Cancelling the consumer after the last acknowledgement keeps them all, but
# cancelling it before does not. A classic queue keeps them in either order.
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
async function leftInQueue(type, cancels) {
  const { queue } = await admin.assertQueue(`${type}-${cancels}`, { arguments: { 'x-queue-type': type } });
  for (let id = 0; id < 200; id++) admin.sendToQueue(queue, Buffer.from(`${id}`));
  await admin.waitForConfirms();
  const channel = await connection.createChannel();
  await channel.prefetch(200);
  const messages = [];
  await new Promise((all) => channel.consume(queue, (got) => messages.push(got) === 200 && all(), { consumerTag: 'c' }));
  if (cancels === 'before') await channel.cancel('c');
  for (const message of messages) channel.ack(message);
  if (cancels === 'after') await channel.cancel('c');
  await channel.close();
  await sleep(500);
  const { messageCount } = await admin.checkQueue(queue);
  console.log(`${type}, cancelled ${cancels} 200 acknowledgements: ${messageCount} messages are back`);
  return messageCount;
}
assert.equal(await leftInQueue('classic', 'before'), 0);
assert.equal(await leftInQueue('quorum', 'after'), 0);
assert.ok((await leftInQueue('quorum', 'before')) > 0);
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
