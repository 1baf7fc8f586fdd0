apiVersion: apps/v1
kind: Deployment
metadata:
  name: primes
spec:
  replicas: 2
  selector:
    matchLabels: { app: primes }
  template:
    metadata:
      labels: { app: primes }
    spec:
      # drain timeout (20 s) + stopTimeout (5 s) + 5 s to spare
      terminationGracePeriodSeconds: 30
      containers:
        - name: primes
          image: registry.example/primes:1
          # Start Node itself as the first process: npm or a shell may not forward SIGTERM.
          command: [node, service.ts]
          ports:
            - containerPort: 8080
          readinessProbe:
            httpGet: { path: /ready, port: 8080 }
          livenessProbe:
            httpGet: { path: /alive, port: 8080 }
          resources:
            limits: { cpu: "2", memory: 512Mi }
