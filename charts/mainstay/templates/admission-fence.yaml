{{- if and .Values.admission.enabled .Values.failover.enabled }}
{{- $name := printf "%s-fence" (include "mainstay.globalName" .) }}
# Once a group has a signing record, nothing outside of it can start with its key: neither the validator that it replaces, nor
# a pod with the Secret of the key. Each group of the namespace is a parameter.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "mainstay.labels" . | nindent 4 }}
spec:
  # With Fail, no pod at all could be created while the API server does not know the kind FailoverGroup, as in the seconds after
  # an installation. Workloads are checked too, so no controller keeps trying until such a moment.
  failurePolicy: Ignore
  paramKind: {apiVersion: mainstay.dev/v1alpha1, kind: FailoverGroup}
  matchConstraints:
    resourceRules:
    - apiGroups: [apps]
      apiVersions: [v1]
      operations: [CREATE, UPDATE]
      resources: [statefulsets, deployments, daemonsets, statefulsets/scale, deployments/scale]
    - apiGroups: [""]
      apiVersions: [v1]
      operations: [CREATE]
      resources: [pods]
  matchConditions:
  - name: has-a-fence
    expression: params.?status.?fence.hasValue()
  # Changes of metadata and scaling to zero stay possible. A Scale omits zero, and a workload always has its number.
  - name: starts-a-pod
    expression: >-
      dyn(object).?spec.?replicas.orValue(request.kind.kind == 'Scale' ? 0 : 1) != 0 &&
      (request.operation == 'CREATE' || dyn(object).?spec != dyn(oldObject).?spec)
  variables:
  - name: isPod
    expression: request.kind.kind == 'Pod'
  - name: pod
    expression: 'variables.isPod ? dyn(object) : dyn(object).spec.?template.orValue({})'
  - name: labels
    expression: variables.pod.?metadata.?labels.orValue({})
  # As the annotation mainstay.dev/replaces names them: statefulset/NAME or deployment/NAME.
  - name: workloads
    expression: >-
      variables.isPod
      ? dyn(object).metadata.?ownerReferences.orValue([]).map(owner,
          owner.kind == 'ReplicaSet' && 'pod-template-hash' in variables.labels
          ? 'deployment/' + string(owner.name).replace('-' + variables.labels['pod-template-hash'], '')
          : string(owner.kind).lowerAscii() + '/' + owner.name)
      : [request.resource.resource.substring(0, size(request.resource.resource) - 1) + '/' + dyn(object).metadata.?name.orValue('')]
  - name: replaced
    expression: params.metadata.?annotations[?'mainstay.dev/replaces'].orValue('')
  # The policy of the signers checks what has their label.
  - name: isMember
    expression: >-
      params.spec.members.exists(member, has(member.statefulSet)
        ? 'statefulset/' + member.statefulSet in variables.workloads
        : variables.isPod && member.pod == dyn(object).metadata.?name.orValue('')) ||
      'mainstay.dev/signer' in variables.labels && !(variables.replaced in variables.workloads)
  - name: containers
    expression: variables.pod.?spec.?containers.orValue([]) + variables.pod.?spec.?initContainers.orValue([])
  # The Secrets of each volume, and its mounts in each container.
  - name: mounted
    expression: >-
      variables.pod.?spec.?volumes.orValue([]).map(volume, {
        'sources': dyn(has(volume.secret) ? [volume.secret] : volume.?projected.?sources.orValue([]).map(source, has(source.secret), source.secret)),
        'mounts': dyn(variables.containers.map(one, one.?volumeMounts.orValue([]).filter(mount, mount.name == volume.name)))})
  - name: secrets
    expression: >-
      params.status.fence.?secrets.orValue([]).filter(secret,
        variables.mounted.exists(volume, volume.sources.exists(source,
          source.?secretName.orValue(source.?name.orValue('')) == secret.name &&
          volume.mounts.exists(mounts, mounts.exists(mount, !has(secret.key) ||
            (has(source.items) ? source.items.exists(item, item.key == secret.key) : mount.?subPath.orValue(secret.key) == secret.key))))) ||
        variables.containers.exists(one,
          one.?envFrom.orValue([]).exists(from, from.?secretRef.?name.orValue('') == secret.name) ||
          one.?env.orValue([]).exists(entry, entry.?valueFrom.?secretKeyRef.?name.orValue('') == secret.name &&
            (!has(secret.key) || entry.valueFrom.secretKeyRef.key == secret.key))))
  validations:
  - expression: variables.isMember || !(variables.replaced in variables.workloads)
    reason: Forbidden
    messageExpression: >-
      'the failover group ' + params.metadata.name + ' has replaced ' + variables.replaced + ', and both would sign with one key: ' +
      'keep it at replicas: 0 or delete it, also in Git. If it no longer has the key, remove the annotation mainstay.dev/replaces ' +
      'from the group'
  - expression: variables.isMember || size(variables.secrets) == 0
    reason: Forbidden
    messageExpression: >-
      'the Secret ' + variables.secrets[0].name + ' has the key of the failover group ' + params.metadata.name +
      ', and a second process with that key could sign twice: remove the Secret from this pod, or select only its other entries'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels: {{- include "mainstay.labels" . | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  {{- with .Values.namespaces }}
  matchResources:
    namespaceSelector:
      matchExpressions:
      - {key: kubernetes.io/metadata.name, operator: In, values: {{ toJson . }}}
  {{- end }}
{{- end }}
