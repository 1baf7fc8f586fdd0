#!/usr/bin/env bash
# On RabbitMQ 4, a quorum queue drops a message that 21 channels have prefetched, even if none of them rejected it.
#
# amqplib 2.4.4, RabbitMQ 3.10.8 and 4.2.5. Closing a channel counts towards the delivery limit, which version 3 does not
# set by default. A dead-letter queue receives the message, and an `x-delivery-limit` of -1 keeps it in place.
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
await admin.assertQueue('failed');
async function deliveries(queue, options) {
  await admin.assertQueue(queue, { arguments: { 'x-queue-type': 'quorum', ...options } });
  admin.sendToQueue(queue, Buffer.from('one'));
  await admin.waitForConfirms();
  let count = 0;
  for (; count < 30; count++) {
    const channel = await connection.createChannel();
    await channel.prefetch(10);
    const got = await Promise.race([new Promise((resolve) => channel.consume(queue, resolve)), sleep(2_000)]);
    await channel.close();
    if (!got) break;
  }
  console.log(`${queue}: delivered to ${count} of 30 channels`);
  return count;
}
if (version.startsWith('3.')) {
  assert.equal(await deliveries('default', {}), 30);
} else {
  assert.equal(await deliveries('default', {}), 21);
  assert.equal(await deliveries('unlimited', { 'x-delivery-limit': -1 }), 30);
  assert.equal(await deliveries('routed', { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'failed' }), 21);
  assert.equal((await admin.checkQueue('failed')).messageCount, 1);
}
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
