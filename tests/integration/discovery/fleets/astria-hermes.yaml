# Like the hermes chart of astria with its defaults. Client Hermes, role Relayer on CometBFT networks; telemetry 3001, REST 3000.
# Both ports are declared, but switched off in the configuration file: it is healthy and refuses connections.
apiVersion: apps/v1
kind: Deployment
metadata: {name: hermes}
spec:
  replicas: 1
  selector:
    matchLabels: {app: hermes}
  template:
    metadata:
      labels: {app: hermes}
      annotations:
        test/simulates: hermes
    spec:
      containers:
      - name: hermes
        image: registry.example.org/astriaorg/hermes:0.5.0
        ports:
        - {name: rest, containerPort: 3000}
        - {name: telemetry, containerPort: 3001}
        - {name: tracing, containerPort: 5555}
        command: [hermes, start]
