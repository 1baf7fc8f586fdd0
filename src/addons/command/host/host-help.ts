export const HOST_HELP = `rearguard host --name NAME --worker FILE  solves the tasks of the pool NAME
  --connection URL,…  NATS servers              (default nats://127.0.0.1:4222)
  --host NAME         name of this host       (default: machine and process id)
  --labels LABEL,…    also take the tasks that ask for one of these labels
  --run RUN           serve only this run of natsPool, and leave when it ends
  --size N            number of workers         (default: number of processors)
  --concurrency N     tasks that a worker runs at the same time     (default 1)
  --slots N           tasks at the same time       (default size × concurrency)
  --isolation KIND    workers are threads or processes: thread, process
  --recycle N         replace each worker after N tasks
  --max-heap MB       maximum heap size of a worker
  --setup-data JSON   data for the setup hook of each worker
  --logs HOW          inherit (default), capture (controllers too), ignore
  --board :PORT       serve a page and /metrics; to the network: 0.0.0.0:PORT
To log in, here and in rearguard run --nats:
  --creds FILE        credentials file; or --user NAME, with NATS_PASSWORD set
  --tls-ca FILE       certificate of the authority that signed the server's
  --tls-cert FILE     certificate of this client, with --tls-key FILE
  --inbox-prefix TEXT prefix of reply subjects                 (default _INBOX)
The host serves run after run. After SIGTERM or SIGINT it finishes its running
tasks and leaves. A second signal aborts them, and they go to other hosts.
Exit code: 0 left in order, 1 failed, 2 wrong usage.`;
