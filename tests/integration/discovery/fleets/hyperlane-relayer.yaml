# Like the relayer of the hyperlane-agent chart. Client Hyperlane, role Relayer on EthereumExecution networks; metrics 9090.
# No Service, no probes. Its chains are in environment variables and its RPC addresses in a Secret. Validators and scrapers have the same image.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: hyperlane-agent-relayer}
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: hyperlane-agent, app.kubernetes.io/instance: hyperlane, app.kubernetes.io/component: relayer}
  template:
    metadata:
      labels: {app.kubernetes.io/name: hyperlane-agent, app.kubernetes.io/instance: hyperlane, app.kubernetes.io/component: relayer}
      annotations:
        test/simulates: hyperlane
        test/port: '9090'
    spec:
      terminationGracePeriodSeconds: 10
      containers:
      - name: agent
        image: registry.example.org/hyperlane-xyz/hyperlane-agent:latest
        ports:
        - {name: metrics, containerPort: 9090}
        command: [./relayer]
