# What the scenarios need beyond README's installation: the rights of the steps that no preset has.
failover: {enabled: true}
containerRestart: {enabled: true}
jobs:
  enabled: true
  serviceAccounts: [e2e-job/default, e2e-sibling/default]
  images: ["mainstay:dev", "mainstay.test/cometbft:*"]
  secrets: [e2e-sibling/keys]
  claims: [e2e-sibling/mainstay-resync-full-nodes]
standby:
  enabled: true
  # Also those that must stay: the admission policy must not be what keeps them.
  workloads: [e2e-hermes-standby/hermes, e2e-hermes-standby/hermes-standby, e2e-keyless/client, e2e-keyless/client-standby,
    e2e-keyless/unprotected, e2e-keyless/with-keys, e2e-keyless/to-keys]
grow: {enabled: true, max: 1Gi}
memory: {enabled: true, max: 1Gi}
move: {enabled: true}
resync:
  enabled: true
  snapshots: {enabled: true, max: 1Gi, claimPrefixes: [data-full-]}
upgrade:
  enabled: true
  images: ["mainstay.test/wasmd:0.70.3", "mainstay.test/wasmd:next"]
# The password of litecoind, from install.sh.
extraVolumes: [{name: credentials, secret: {secretName: mainstay-credentials}}]
extraVolumeMounts: [{name: credentials, mountPath: /etc/mainstay-credentials, readOnly: true}]
config:
  credentials:
    litecoin: {namespaces: [e2e-litecoind], port: 9332, authorizationFile: /etc/mainstay-credentials/litecoin}
