apiVersion: v2
name: mainstay
description: Self-healing for blockchain nodes on Kubernetes
type: application
version: 0.5.0
appVersion: 0.5.0
# Native sidecars, CEL ratcheting and ValidatingAdmissionPolicy.
kubeVersion: ">=1.30.0-0"
keywords: [kubernetes, operator, blockchain, self-healing, validator]
annotations:
  artifacthub.io/license: Apache-2.0
