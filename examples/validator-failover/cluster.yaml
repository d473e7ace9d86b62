# Written by the administrator of the cluster: the chain, the key, and who may update the signing record of the key.
apiVersion: v1
kind: Namespace
metadata: {name: validator, labels: {pod-security.kubernetes.io/enforce: restricted}}
---
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: demo}
spec: {family: CometBFT, chainId: demo-1, blockTime: 6s, allowedNamespaces: [validator]}
---
apiVersion: mainstay.dev/v1alpha1
kind: SigningIdentity
metadata: {name: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a}
spec: {network: demo, namespace: validator, group: val, window: 20}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: validator.signer}   # all that a signer may do; an admission policy limits its updates further
rules:
- apiGroups: [mainstay.dev]
  resources: [signingidentities]
  resourceNames: &key [demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a]
  verbs: [get]
- {apiGroups: [mainstay.dev], resources: [signingidentities/status], resourceNames: *key, verbs: [update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: validator.signer}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: validator.signer}
subjects:
- {kind: ServiceAccount, name: val-a, namespace: validator}
- {kind: ServiceAccount, name: val-b, namespace: validator}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: validator.oncall}   # to create the record of this key, and to confirm that a signer has stopped
rules:
- {apiGroups: [mainstay.dev], resources: [signingidentities], verbs: [get, list, watch]}
- apiGroups: [mainstay.dev]
  resources: [signingidentities]
  resourceNames: [demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a]
  verbs: [adopt, release]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: oncall, namespace: validator}   # to order failovers
rules:
- {apiGroups: [mainstay.dev], resources: [failovergroups], verbs: [get, list, watch, failover]}
- {apiGroups: [mainstay.dev], resources: [signingorders], verbs: [get, list, watch, create]}
