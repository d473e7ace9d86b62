apiVersion: v1
kind: Namespace
metadata: {name: mainstay-system}
---
# The object that `mainstay stop` annotates.
apiVersion: v1
kind: ConfigMap
metadata:
  name: mainstay-stop
  namespace: mainstay-system
  labels: {app.kubernetes.io/name: mainstay}
---
# The leader lists its active alerts here.
apiVersion: v1
kind: ConfigMap
metadata: {name: mainstay-alerts, namespace: mainstay-system}
---
# Without a holder, the operator process gets the lease at once.
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: mainstay, namespace: mainstay-system}
spec: {}
---
# Mode Approve needs this admission policy of the chart, by which users can approve only under their own names.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: mainstay-system.mainstay-approval, annotations: {mainstay.dev/schema: "12"}}
spec:
  failurePolicy: Fail
  validations: [{expression: object.spec.approver == request.userInfo.username}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: mainstay-system.mainstay-approval}
spec: {policyName: mainstay-system.mainstay-approval, validationActions: [Deny]}
