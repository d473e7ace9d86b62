{{- if and .Values.admission.enabled (not (.Values.arbiter).sites) }}
{{- $name := printf "%s-enforce" (include "mainstay.globalName" .) }}
# Mainstay deletes pods on behalf of the users who write its objects. Without this check, the permission to write a policy
# would include the permission to delete pods.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "mainstay.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [mainstay.dev]
      apiVersions: [v1alpha1]
      operations: [CREATE, UPDATE]
      resources: [nodehealthpolicies]
    # A remediation that a user creates bypasses the mode of its policy.
    - apiGroups: [mainstay.dev]
      apiVersions: [v1alpha1]
      operations: [CREATE]
      resources: [noderemediations]
  matchConditions:
  - name: leads-to-an-act
    expression: >-
      request.resource.resource == 'nodehealthpolicies'
      ? has(object.spec.mode) && object.spec.mode in ['Approve', 'Enforce']
      : !has(object.spec.action.page)
  # Changes of metadata lead to no action.
  - name: says-something-new
    expression: request.operation == 'CREATE' || object.spec != oldObject.spec
  variables:
  # An account that may write the ledgers of networks is an operator process, of this installation or of another one: no Role
  # of a namespace can grant that. Its remediations follow from policies, which were checked themselves.
  - name: operator
    expression: >-
      request.resource.resource == 'noderemediations' &&
      has(object.spec.requestedBy) && object.spec.requestedBy == 'mainstay' &&
      authorizer.group('mainstay.dev').resource('networkledgers').check('update').allowed()
  validations:
  - expression: >-
      authorizer.group('').resource('pods').namespace(request.namespace).check('delete').allowed()
    reason: Forbidden
    messageExpression: >-
      'Mainstay would delete pods in namespace ' + request.namespace + ' on behalf of ' + request.userInfo.username +
      ', who may not: ask for a Role that allows the verb delete on pods there, or write mode DryRun'
  - expression: >-
      !(request.resource.resource == 'nodehealthpolicies'
        ? object.spec.?remediation.?job.hasValue() ||
          object.spec.?remediation.?resync.?from.orValue([]).exists(source, source.?snapshot.?cronJob.hasValue())
        : has(object.spec.action.job) || object.spec.action.?resync.?snapshot.?cronJob.hasValue()) ||
      authorizer.group('batch').resource('jobs').namespace(request.namespace).check('create').allowed()
    reason: Forbidden
    messageExpression: >-
      'Mainstay would create Jobs in namespace ' + request.namespace + ' on behalf of ' + request.userInfo.username +
      ', who may not: ask for a Role that allows the verb create on jobs there, or leave job and cronJob out'
  - expression: >-
      variables.operator ||
      !(request.resource.resource == 'nodehealthpolicies'
        ? has(object.spec.remediation) && has(object.spec.remediation.standby)
        : has(object.spec.action.standby)) ||
      authorizer.group('apps').resource(
        (request.resource.resource == 'nodehealthpolicies' ? object.spec.remediation.standby.kind : object.spec.action.standby.kind)
          == 'StatefulSet' ? 'statefulsets' : 'deployments'
      ).subresource('scale').namespace(request.namespace).check('update').allowed()
    reason: Forbidden
    messageExpression: >-
      'Mainstay would scale workloads in namespace ' + request.namespace + ' on behalf of ' + request.userInfo.username +
      ', who may not: ask for a Role that allows the verb update on their subresource scale there, or leave standby out'
  {{- range $right := list
    (dict "step" "grow" "would" "enlarge volumes" "verb" "patch" "resource" "persistentvolumeclaims")
    (dict "step" "memory" "would" "resize pods" "verb" "patch" "resource" "pods" "subresource" "resize")
    (dict "step" "upgrade" "would" "change the images of pods" "verb" "patch" "resource" "pods")
    (dict "step" "resync" "would" "replace the data on volumes" "verb" "delete" "resource" "persistentvolumeclaims") }}
  - expression: >-
      variables.operator ||
      !(request.resource.resource == 'nodehealthpolicies'
        ? has(object.spec.remediation) && has(object.spec.remediation.{{ .step }})
        : has(object.spec.action.{{ .step }})) ||
      authorizer.group('').resource('{{ .resource }}'){{ with .subresource }}.subresource('{{ . }}'){{ end }}.namespace(request.namespace).check('{{ .verb }}').allowed()
    reason: Forbidden
    messageExpression: >-
      'Mainstay would {{ .would }} in namespace ' + request.namespace + ' on behalf of ' + request.userInfo.username +
      ', who may not: ask for a Role that allows the verb {{ .verb }} on {{ .resource }}{{ with .subresource }}/{{ . }}{{ end }} there, or leave {{ .step }} out'
  {{- end }}
  - expression: >-
      request.resource.resource != 'nodehealthpolicies' || !object.spec.?remediation.?rollout.?rollbackTo.hasValue() ||
      authorizer.group('').resource('pods').namespace(request.namespace).check('patch').allowed()
    reason: Forbidden
    message: rollout.rollbackTo changes the images of pods, which needs the verb patch on pods in this namespace
  - expression: >-
      request.resource.resource != 'nodehealthpolicies' ||
      object.spec.?remediation.?upgrade.?approved.orValue([]).all(image,
        oldObject != null && oldObject.spec.?mode.orValue('') == object.spec.mode &&
        image in oldObject.spec.?remediation.?upgrade.?approved.orValue([])) ||
      authorizer.group('mainstay.dev').resource('noderemediations').namespace(request.namespace).check('approve').allowed()
    reason: Forbidden
    message: upgrade.approved approves remediations, which needs the verb approve on noderemediations in this namespace
  # Checked here because Mainstay creates the failover order under its own name.
  - expression: >-
      variables.operator ||
      !(request.resource.resource == 'nodehealthpolicies'
        ? has(object.spec.remediation) && has(object.spec.remediation.failover)
        : has(object.spec.action.failover)) ||
      authorizer.group('mainstay.dev').resource('failovergroups').namespace(request.namespace).check('failover').allowed()
    reason: Forbidden
    messageExpression: >-
      'Mainstay would order failovers in namespace ' + request.namespace + ' on behalf of ' + request.userInfo.username +
      ', who may not: ask for a Role that allows the verb failover on failovergroups there, or leave failover out'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels: {{- include "mainstay.labels" . | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
  {{- with .Values.namespaces }}
  matchResources:
    namespaceSelector:
      matchExpressions:
      - key: kubernetes.io/metadata.name
        operator: In
        values: {{- toYaml . | nindent 8 }}
  {{- end }}
{{- $name := printf "%s-approval" (include "mainstay.globalName" .) }}
---
# Users can approve only under their own names. Without this policy Mainstay accepts no approval.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "mainstay.labels" . | nindent 4 }}
  annotations:
    # Mainstay accepts approvals only if this policy is of its own schema or a newer one.
    mainstay.dev/schema: "12"
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [mainstay.dev]
      apiVersions: [v1alpha1]
      operations: [CREATE]
      resources: [remediationapprovals, noderemediations]
  variables:
  - name: approves
    expression: request.resource.resource == 'remediationapprovals'
  # An account that may write the ledgers of networks is an operator process, as above.
  - name: operator
    expression: >-
      !variables.approves && has(object.spec.requestedBy) && object.spec.requestedBy == 'mainstay' &&
      authorizer.group('mainstay.dev').resource('networkledgers').check('update').allowed()
  validations:
  - expression: '!variables.approves || object.spec.approver == request.userInfo.username'
    reason: Forbidden
    messageExpression: >-
      'you can approve only under your own name: write approver: ' + request.userInfo.username
  - expression: >-
      !variables.approves || authorizer.group('mainstay.dev').resource('noderemediations')
        .namespace(request.namespace).name(object.spec.remediation.name).check('approve').allowed()
    reason: Forbidden
    messageExpression: >-
      request.userInfo.username + ' may not approve remediations in namespace ' + request.namespace +
      ': ask for a Role that allows the verb approve on noderemediations there'
  # Users cannot approve their own requests, so they must not request under another name.
  - expression: >-
      variables.approves || variables.operator ||
      (has(object.spec.requestedBy) && object.spec.requestedBy == request.userInfo.username)
    reason: Forbidden
    messageExpression: >-
      'you can request remediations only under your own name: write requestedBy: ' + request.userInfo.username
  # Approvers see these fields as findings of Mainstay, so users must not set them.
  - expression: >-
      variables.approves || variables.operator ||
      ((!has(object.spec.decision) || object.spec.decision == '') && (!has(object.spec.rules) || size(object.spec.rules) == 0))
    message: only Mainstay sets decision and rules; remove them
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels: {{- include "mainstay.labels" . | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
  {{- with .Values.namespaces }}
  matchResources:
    namespaceSelector:
      matchExpressions:
      - key: kubernetes.io/metadata.name
        operator: In
        values: {{- toYaml . | nindent 8 }}
  {{- end }}
{{- $name := printf "%s-rotation" (include "mainstay.globalName" .) }}
---
# RBAC cannot limit a permission to labels or conditions: the permission to patch pods allows to change their images, and
# that to patch their status allows to redirect the requests of a Service. This policy limits Mainstay to its own labels,
# annotations and condition.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "mainstay.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: [v1]
      operations: [UPDATE]
      resources: [{{ ternary "pods, pods/status" "pods" .Values.rotation.readinessGate }}]
  matchConditions:
  - name: by-mainstay
    expression: >-
      request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:{{ include "mainstay.fullname" . }}'
  variables:
  - name: before
    expression: 'has(oldObject.metadata.labels) ? oldObject.metadata.labels : {}'
  - name: after
    expression: 'has(object.metadata.labels) ? object.metadata.labels : {}'
  - name: finalizersBefore
    expression: 'has(oldObject.metadata.finalizers) ? oldObject.metadata.finalizers : []'
  - name: finalizersAfter
    expression: 'has(object.metadata.finalizers) ? object.metadata.finalizers : []'
  {{- if .Values.rotation.readinessGate }}
  # dyn, to compare all fields of the status, including those of later versions of Kubernetes.
  - name: statusBefore
    expression: 'has(oldObject.status) ? dyn(oldObject.status) : dyn({})'
  - name: statusAfter
    expression: 'has(object.status) ? dyn(object.status) : dyn({})'
  - name: conditionsBefore
    expression: >-
      has(oldObject.status.conditions)
        ? oldObject.status.conditions.filter(one, one.type != 'mainstay.dev/in-rotation') : []
  - name: conditionsAfter
    expression: >-
      has(object.status.conditions)
        ? object.status.conditions.filter(one, one.type != 'mainstay.dev/in-rotation') : []
  {{- end }}
  validations:
  - expression: >-
      {{- if or (.Values.upgrade).enabled (.Values.containerRestart).enabled }}
      {{- /* Of a container, the API server lets only the image change. bounds-pods.yaml limits that. */}}
      {{- include "mainstay.equalExcept" (dict "a" "object.spec" "b" "oldObject.spec" "except" (list "containers" "initContainers")) | nindent 6 }} &&
      {{- else }}
      object.spec == oldObject.spec &&
      {{- end }}
      variables.after.all(key, key == 'mainstay.dev/in-rotation' ||
        key == 'mainstay.dev/serving' && variables.after[key] in ['true', 'false'] ||
        {{- if .Values.failover.enabled }}
        key == 'mainstay.dev/signing' && variables.after[key] in ['true', 'false'] ||
        {{- end }}
        (key in variables.before && variables.before[key] == variables.after[key])) &&
      variables.before.all(key, key in variables.after) &&
      [object, oldObject].all(pod, pod.metadata.?annotations.orValue({}).all(key,
        key.startsWith('mainstay.dev/') && key != 'mainstay.dev/ignore' ||
        object.metadata.?annotations[?key] == oldObject.metadata.?annotations[?key])) &&
      {{- if .Values.failover.enabled }}
      (variables.finalizersAfter == variables.finalizersBefore || has(oldObject.metadata.deletionTimestamp) &&
        variables.finalizersAfter == variables.finalizersBefore.filter(one, one != 'mainstay.dev/signer')) &&
      {{- else }}
      variables.finalizersAfter == variables.finalizersBefore &&
      {{- end }}
      (has(object.metadata.ownerReferences) ? object.metadata.ownerReferences : []) ==
        (has(oldObject.metadata.ownerReferences) ? oldObject.metadata.ownerReferences : [])
    reason: Forbidden
    message: >-
      on pods, Mainstay can change only the label mainstay.dev/in-rotation
      {{- if .Values.failover.enabled }} and mainstay.dev/signing, and during deletion the finalizer mainstay.dev/signer,{{ end }}
      and the label mainstay.dev/serving, and its own annotations
  {{- if .Values.rotation.readinessGate }}
  - expression: >-
      !has(request.subResource) || request.subResource != 'status' || (
        variables.after == variables.before &&
        (has(object.metadata.annotations) ? object.metadata.annotations : {}) ==
          (has(oldObject.metadata.annotations) ? oldObject.metadata.annotations : {}) &&
        variables.statusAfter.all(field, field == 'conditions' ||
          (field in variables.statusBefore && variables.statusBefore[field] == variables.statusAfter[field])) &&
        variables.statusBefore.all(field, field == 'conditions' || field in variables.statusAfter) &&
        variables.conditionsAfter == variables.conditionsBefore)
    reason: Forbidden
    message: Mainstay can change only the condition mainstay.dev/in-rotation of a pod's status
  {{- end }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels: {{- include "mainstay.labels" . | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- end }}
