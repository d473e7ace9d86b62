{{- $sites := (.Values.arbiter).sites }}
{{- if and .Values.admission.enabled (or .Values.failover.enabled $sites) }}
{{- $name := printf "%s-signing" (include "mainstay.globalName" .) }}
{{- $operator := printf "system:serviceaccount:%s:%s" .Release.Namespace (include "mainstay.fullname" .) }}
# RBAC allows signers to write the record of their identity. This policy limits them to the changes that they need: become
# the signer if the record names their own pod, raise the ceiling by a bounded step, release unused heights, seal the signing
# term, and report that an external signer has the key. A launcher can become the signer only once, and seal. Only Mainstay
# starts a new term.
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
      operations: [UPDATE]
      resources: [signingidentities/status]
  matchConditions:
  - name: not-by-mainstay
    {{- if $sites }}
    expression: >-
      !{{ toJson $sites }}.exists(site, request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:site-' + site)
    {{- else }}
    expression: request.userInfo.username != '{{ $operator }}'
    {{- end }}
  {{- with .Values.namespaces }}
  # Identities of other namespaces may belong to another installation, which has its own policy.
  - name: of-these-namespaces
    expression: object.spec.namespace in [{{ range $i, $one := . }}{{ if $i }}, {{ end }}'{{ $one }}'{{ end }}]
  {{- end }}
  variables:
  - name: was
    expression: 'has(oldObject.status) ? oldObject.status : object.status'
  - name: will
    expression: 'has(object.status) ? object.status : oldObject.status'
  # The pod to which the token is bound. Only the API server can set it.
  - name: pod
    expression: >-
      has(request.userInfo.extra) && 'authentication.kubernetes.io/pod-uid' in request.userInfo.extra
        ? request.userInfo.extra['authentication.kubernetes.io/pod-uid'][0] : ''
  - name: boot
    expression: 'has(variables.was.holder) && has(variables.was.holder.bootId) ? variables.was.holder.bootId : ""'
  - name: nextBoot
    expression: 'has(variables.will.holder) && has(variables.will.holder.bootId) ? variables.will.holder.bootId : ""'
  - name: sameBoot
    expression: variables.boot == variables.nextBoot
  # For a disabled key, the term can only be sealed.
  - name: open
    expression: variables.was.phase == 'Active' && !has(variables.was.shut)
  # Every signer can report that an external signer has the key, and none can revoke that.
  - name: shuts
    expression: "!has(variables.was.shut) && has(variables.will.shut) && variables.will.shut == 'Foreign'"
  - name: sameShut
    expression: >-
      has(variables.will.shut) == has(variables.was.shut) && (!has(variables.will.shut) || variables.will.shut == variables.was.shut)
  - name: onlyShuts
    expression: >-
      variables.shuts && variables.sameBoot && variables.will.claims == variables.was.claims &&
      variables.will.lowered == variables.was.lowered && variables.will.ceiling == variables.was.ceiling &&
      has(variables.will.sealed) == has(variables.was.sealed) &&
      (!has(variables.will.sealed) || variables.will.sealed == variables.was.sealed)
  - name: byGate
    expression: variables.was.handover == 'Gate'
  - name: byLauncher
    expression: variables.was.handover in ['Launcher', 'Keymanager', 'SolanaIdentity']
  # For other kinds of handover, no process of Mainstay signs; the operator process sets the signer itself.
  - name: claimed
    expression: (variables.byGate || variables.byLauncher) && variables.boot != ""
  # After a launcher has disappeared it is unknown when its command ends, so only one launcher can become the signer in a
  # term.
  - name: claims
    expression: >-
      variables.open && (variables.byGate || variables.byLauncher && variables.boot == "" && variables.was.claims == 0) && variables.nextBoot != '' && !variables.sameBoot &&
      variables.will.claims == variables.was.claims + 1 && !variables.will.lowered &&
      variables.will.ceiling == variables.was.ceiling && !has(variables.will.sealed)
  # Commits take a signer above the ceiling, so that it is any number of heights ahead at its next write.
  - name: renews
    expression: has(variables.was.renewal) && variables.was.renewal.heights > 0
  - name: raises
    expression: >-
      variables.byGate && variables.claimed && variables.open && variables.sameBoot && variables.will.claims == variables.was.claims &&
      !variables.was.lowered && !variables.will.lowered && !has(variables.will.sealed) &&
      variables.will.ceiling > variables.was.ceiling &&
      (variables.renews || variables.will.ceiling - variables.was.ceiling <= object.spec.window * 51)
  - name: lowers
    expression: >-
      variables.byGate && variables.claimed && variables.open && variables.sameBoot && variables.will.claims == variables.was.claims &&
      variables.will.lowered && !has(variables.will.sealed) &&
      (variables.renews || variables.will.ceiling <= variables.was.ceiling) && variables.will.ceiling >= variables.was.floor
  - name: seals
    expression: >-
      !has(variables.was.sealed) && variables.sameBoot && variables.claimed && variables.was.phase in ['Active', 'Revoking'] &&
      variables.will.claims == variables.was.claims && variables.will.lowered == variables.was.lowered &&
      variables.will.ceiling == variables.was.ceiling && has(variables.will.sealed) &&
      variables.will.sealed >= variables.was.floor && (variables.renews || variables.will.sealed <= variables.was.ceiling)
  # Signing state that is handed over with the key is written when its term is sealed; otherwise it stays unchanged.
  - name: carries
    expression: >-
      has(variables.will.carried)
        ? (has(variables.was.carried) && variables.will.carried == variables.was.carried ||
           variables.seals && !variables.byGate && variables.will.carried.epoch == variables.was.epoch &&
           variables.will.carried.member in [variables.was.holder.member,
             has(variables.was.carried) ? variables.was.carried.member : variables.was.holder.member])
        : !has(variables.was.carried) || variables.seals && !variables.byGate
  validations:
  - expression: has(oldObject.status) && has(object.status)
    reason: Forbidden
    message: >-
      a record is created only by `mainstay init` or `mainstay adopt`, and cannot be removed
  {{- if $sites }}
  # An arbiter knows no pods, so each member has an account of its own there.
  - expression: >-
      variables.onlyShuts || has(variables.was.holder) && request.userInfo.username ==
      'system:serviceaccount:' + object.spec.namespace + ':' + object.spec.group + '-' + variables.was.holder.member
  {{- else }}
  - expression: >-
      variables.pod != '' &&
      (variables.onlyShuts || has(variables.was.holder) && variables.was.holder.podUid == variables.pod)
  {{- end }}
    reason: Forbidden
    messageExpression: >-
      'the pod of ' + request.userInfo.username + ' is not the active signer: only the active signer can update this record'
  # Fields that signers never change.
  - expression: >-
      variables.will.epoch == variables.was.epoch && variables.will.activation == variables.was.activation &&
      variables.will.adopted == variables.was.adopted && variables.will.handover == variables.was.handover &&
      variables.will.phase == variables.was.phase && variables.will.floor == variables.was.floor &&
      (variables.sameShut || variables.onlyShuts || variables.shuts && variables.seals) &&
      has(variables.will.holder) == has(variables.was.holder) &&
      (!has(variables.will.holder) ||
        variables.will.holder.member == variables.was.holder.member &&
        variables.will.holder.podUid == variables.was.holder.podUid &&
        variables.will.holder.node == variables.was.holder.node) &&
      has(variables.will.additionalKeys) == has(variables.was.additionalKeys) &&
      (!has(variables.will.additionalKeys) || variables.will.additionalKeys == variables.was.additionalKeys) &&
      has(variables.will.renewal) == has(variables.was.renewal) &&
      (!has(variables.will.renewal) || variables.will.renewal == variables.was.renewal) &&
      has(variables.will.timing) == has(variables.was.timing) &&
      (!has(variables.will.timing) || variables.will.timing == variables.was.timing) &&
      has(variables.will.blocked) == has(variables.was.blocked) &&
      (!has(variables.will.blocked) || variables.will.blocked == variables.was.blocked) &&
      has(variables.will.proof) == has(variables.was.proof) &&
      (!has(variables.will.proof) || variables.will.proof == variables.was.proof)
    reason: Forbidden
    message: >-
      a signer can change only its boot id, the ceiling and the seal of a record, and report that an external signer has the
      key
  - expression: variables.carries
    reason: Forbidden
    message: >-
      signing state that is handed over with a key can be written only when its own signing term is sealed
  - expression: >-
      variables.onlyShuts || !has(variables.was.sealed) && (variables.claims || variables.raises || variables.lowers || variables.seals)
    reason: Forbidden
    message: >-
      this update is not allowed: a remote signer can only become the signer, raise its ceiling by a bounded step, release
      unused heights or seal its term, and a launcher can only become the signer once or seal
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels: {{- include "mainstay.labels" . | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- $name := printf "%s-orders" (include "mainstay.globalName" .) }}
---
# Users can give orders only under their own names, and each kind of order needs its own permission.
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
      operations: [CREATE]
      resources: [signingorders]
  variables:
  - name: operator
    expression: >-
      request.userInfo.username == '{{ $operator }}' && object.spec.by == 'mainstay' && has(object.spec.failover)
  validations:
  - expression: variables.operator || object.spec.by == request.userInfo.username
    reason: Forbidden
    messageExpression: >-
      'orders can be given only under your own name: write by: ' + request.userInfo.username
  - expression: >-
      variables.operator || !has(object.spec.failover) ||
      authorizer.group('mainstay.dev').resource('failovergroups').namespace(request.namespace).check('failover').allowed()
    reason: Forbidden
    messageExpression: >-
      request.userInfo.username + ' may not order failovers in namespace ' + request.namespace +
      ': ask for a Role that allows the verb failover on failovergroups there'
  - expression: >-
      !(has(object.spec.init) || has(object.spec.adopt)) ||
      authorizer.group('mainstay.dev').resource('signingidentities').name(object.spec.identity).check('adopt').allowed()
    reason: Forbidden
    messageExpression: >-
      request.userInfo.username + ' may not create records of signing identities: ask for a ClusterRole that allows the ' +
      'verb adopt on signingidentities'
  - expression: >-
      !has(object.spec.release) ||
      authorizer.group('mainstay.dev').resource('signingidentities').name(object.spec.identity).check('release').allowed()
    reason: Forbidden
    messageExpression: >-
      request.userInfo.username + ' may not confirm that a signer has stopped: ask for a ClusterRole that allows the verb ' +
      'release on signingidentities'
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
{{- $name := printf "%s-identities" (include "mainstay.globalName" .) }}
---
# The name contains the key, so that there is only one identity per key.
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
      operations: [CREATE]
      resources: [signingidentities]
  validations:
  - expression: object.metadata.name.matches('^.+[.]([0-9a-f]{64}|[0-9a-f]{96})$')
    reason: Invalid
    message: >-
      the name of a SigningIdentity is CHAIN_ID.PUBLIC_KEY, the key with 64 hexadecimal digits (of BLS keys 96) in lower
      case: `mainstay identity FILE --chain CHAIN_ID` prints that of a priv_validator_key.json
  # A chain id that is valid in a name must not be encoded in hexadecimal digits, unless it starts with 0x itself (3078).
  - expression: >-
      !object.metadata.name.startsWith('0x') || object.metadata.name.startsWith('0x3078') ||
      !object.metadata.name.matches('^0x(3[0-9]|6[1-9a-f]|7[0-9a])((2d)*(3[0-9]|6[1-9a-f]|7[0-9a]))*(2e(3[0-9]|6[1-9a-f]|7[0-9a])((2d)*(3[0-9]|6[1-9a-f]|7[0-9a]))*)*[.]')
    reason: Invalid
    message: >-
      a key has only one valid name, and this chain id needs no encoding: `mainstay identity FILE --chain CHAIN_ID` prints
      the name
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
