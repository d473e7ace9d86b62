apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: mainstay
  namespace: argocd
  # The API server compares, so its defaults and the data that Mainstay keeps in its ConfigMaps are no difference.
  annotations: {argocd.argoproj.io/compare-options: ServerSideDiff=true}
spec:
  project: default
  source:
    repoURL: https://git.example.org/mainstay.git
    targetRevision: v0.5.0    # the tag that your image is built from
    path: charts/mainstay
    helm:
      valuesObject:
        image: {repository: registry.example.org/mainstay}
  destination: {server: "https://kubernetes.default.svc", namespace: mainstay-system}
  syncPolicy:
    automated: {prune: true, selfHeal: true}
    syncOptions: [CreateNamespace=true, ServerSideApply=true]
---
# Your nodes and relayers, with their Networks and policies.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: chains, namespace: argocd}
spec:
  project: default
  source: {repoURL: "https://git.example.org/fleet.git", targetRevision: main, path: chains}
  destination: {server: "https://kubernetes.default.svc", namespace: cosmos}
  ignoreDifferences:
  # With the step standby, Mainstay scales these two.
  - {group: apps, kind: Deployment, name: hermes, jsonPointers: [/spec/replicas]}
  - {group: apps, kind: Deployment, name: hermes-standby, jsonPointers: [/spec/replicas]}
  # With grow.anyClaim, it enlarges claims that are in Git.
  - {kind: PersistentVolumeClaim, jsonPointers: [/spec/resources/requests/storage]}
  syncPolicy:
    automated: {prune: true, selfHeal: true}
    syncOptions: [RespectIgnoreDifferences=true]
    retry: {limit: 5}    # until Mainstay's definitions are installed
