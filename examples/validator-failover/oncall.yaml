# Bind both to the people on call.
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
