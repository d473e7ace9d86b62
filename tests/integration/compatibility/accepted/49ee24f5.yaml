# Manifests that `mainstay check` of the release 49ee24f5 accepts, with those of earlier releases. They have its new fields,
# and every later version has to accept them. Add to this file, and never edit what it has.
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: fifth-hub}
spec: {family: CometBFT, chainId: fifth-hub-1, allowedNamespaces: [fifth], maxConcurrent: 1}
---
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: fifth-zone}
spec: {family: CometBFT, chainId: fifth-zone-1, allowedNamespaces: [fifth]}
---
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: fifth-beacon}
spec: {family: EthereumConsensus, chainId: "560048", allowedNamespaces: [fifth]}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: hermes, namespace: fifth}
spec:
  network: fifth-hub
  joins: [fifth-zone]
  role: Relayer
  selector: {matchLabels: {app: hermes}}
  telemetry:
  - {name: metrics, scrape: {port: 3001, reads: Hermes}}
  - name: chains
    ibc:
      chains:
      - {network: fifth-hub, channels: [transfer/channel-0], account: cosmos1qqqqqqqq, denom: uatom, minBalance: 1000}
      - {network: fifth-zone, channels: [transfer/channel-7]}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: validator, namespace: fifth}
spec:
  network: fifth-hub
  role: Validator
  selector: {matchLabels: {app: validator}}
  remediation:
    resync: {from: [{prepare: reset}], keepSigningState: true}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: client, namespace: fifth}
spec:
  network: fifth-beacon
  role: Validator
  selector: {matchLabels: {app: client}}
  sharedSlashingProtection: true
  telemetry: [{name: metrics, scrape: {port: 5064, reads: EthereumValidator}}]
  remediation: {restart: {}, move: {}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: cosigners, namespace: fifth}
spec:
  network: fifth-hub
  role: Signer
  selector: {matchLabels: {app: cosigners}}
  client:
    name: cosigner
    metricsPort: 6001
    restartCost: Low
    work:
      counters: [{age: cosigner_seconds_since_last_share}]
      quorum: {signatureAge: cosigner_seconds_since_last_signature}
