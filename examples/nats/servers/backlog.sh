# sh backlog.sh NAME: prints waiting + active of a queue, if this server leads its consumer.
monitor=${NATS_MONITOR:-http://127.0.0.1:8222}
server=$(curl -fsS "$monitor/varz" | jq -r .server_name)

curl -fsS "$monitor/jsz?consumers=true" | jq --arg stream "RG_$1_TASKS" --arg server "$server" '
  .account_details[]?.stream_detail[]? | select(.name == $stream)
  | .consumer_detail[]? | select(.cluster == null or .cluster.leader == $server)
  | .num_pending + .num_ack_pending'
