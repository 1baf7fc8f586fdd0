apiVersion: apps/v1
kind: Deployment
metadata:
  name: primes-hosts
spec:
  selector:
    matchLabels: { app: primes-hosts }
  template:
    metadata:
      labels: { app: primes-hosts }
    spec:
      # Longer than the longest task: after SIGTERM, a host finishes those that run.
      terminationGracePeriodSeconds: 120
      containers:
        - name: host
          image: registry.example/primes:1
          command: [node, node_modules/.bin/rearguard, host]
          args:
            - --name=primes
            - --worker=primes.worker.js
            - --connection=nats://nats:4222
            - --user=host
            - --inbox-prefix=_INBOX_host
            - --size=4
          env:
            - name: NATS_PASSWORD
              valueFrom:
                secretKeyRef: { name: nats-host, key: password }
          resources:
            limits: { cpu: "4", memory: 1Gi }
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: primes-hosts
spec:
  scaleTargetRef:
    name: primes-hosts
  minReplicaCount: 0
  maxReplicaCount: 25
  pollingInterval: 15
  triggers:
    - type: prometheus
      metadata:
        serverAddress: http://prometheus.monitoring:9090
        query: sum(rearguard_lag_tasks{pool="primes"})
        # One host for every 40 tasks: ten for each of its four workers.
        threshold: "40"
