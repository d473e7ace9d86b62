{{- if and .Values.admission.enabled .Values.failover.enabled }}
{{- $name := printf "%s-signers" (include "mainstay.globalName" .) }}
# Workloads with the label mainstay.dev/signer in their pod template must have the structure of a member: one pod, with
# either one remote signer and persistent state or one launcher and a finalizer, and enough time to stop. Each rule prevents
# a known cause of double signing or of an outage.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "mainstay.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [apps]
      apiVersions: [v1]
      operations: [CREATE, UPDATE]
      resources: [statefulsets, deployments, daemonsets]
    # Pods that are created by other operators, Jobs, ReplicaSets or users, and second replicas.
    - apiGroups: [""]
      apiVersions: [v1]
      operations: [CREATE]
      resources: [pods]
  matchConditions:
  - name: is-a-signer
    expression: >-
      request.kind.kind == 'Pod'
      ? has(object.metadata.labels) && 'mainstay.dev/signer' in object.metadata.labels
      : has(object.spec.template.metadata) && has(object.spec.template.metadata.labels) &&
        'mainstay.dev/signer' in object.spec.template.metadata.labels
  # Changes of metadata and scaling to 0 must stay possible.
  - name: says-something-new
    expression: request.operation == 'CREATE' || object.spec != oldObject.spec
  - name: does-not-stop
    expression: >-
      request.operation == 'CREATE' || !has(object.spec.replicas) || object.spec.replicas != 0 ||
      object.spec.template != oldObject.spec.template
  variables:
  - name: isSet
    expression: request.kind.kind == 'StatefulSet'
  # A pod that the controller of a custom resource recreates under one name. The groups of built-in workloads have no dot.
  - name: isOperated
    expression: >-
      request.kind.kind == 'Pod' && !has(object.metadata.generateName) && has(object.metadata.ownerReferences) &&
      object.metadata.ownerReferences.exists(owner, has(owner.controller) && owner.controller && owner.apiVersion.contains('.'))
  # The pod of a StatefulSet was checked as its template; that of another operator is seen here for the first time.
  - name: isMember
    expression: variables.isSet || variables.isOperated
  # dyn, because the fields differ between the kinds.
  - name: spec
    expression: dyn(object.spec)
  - name: pod
    expression: 'has(variables.spec.template) ? variables.spec.template.spec : variables.spec'
  - name: first
    expression: 'has(variables.pod.initContainers) ? variables.pod.initContainers : []'
  - name: containers
    expression: variables.pod.containers + variables.first
  - name: words
    expression: >-
      variables.containers.map(one, (has(one.command) ? one.command : []) + (has(one.args) ? one.args : []))
  # Not every operator can add a native sidecar. The order of the containers costs blocks at worst: the signing record
  # keeps two signers apart.
  - name: gates
    expression: >-
      variables.first.filter(one, has(one.restartPolicy) && one.restartPolicy == 'Always' &&
        has(one.args) && size(one.args) > 0 && ('gate' in one.args || one.args[0] == 'signer') && !('--' in one.args)) +
      variables.pod.containers.filter(one, variables.isOperated && variables.pod.restartPolicy == 'Always' &&
        has(one.args) && size(one.args) > 0 && one.args[0] == 'signer' && !('--' in one.args))
  # Every process that would act as a signer, including those in a shell or in the node's container. `gate` is the former
  # name of the command `signer`, which is also an ordinary argument of other programs.
  - name: claimants
    expression: >-
      variables.words.filter(words, size(words) > 0 && ('gate' in words || words[0] == 'signer' ||
        words.join(' ').matches(r"""mainstay["']?\s+["']?(gate|signer)["']?\s+["'$-]""")))
  # `mainstay signer ... -- COMMAND`, in an image with both programs.
  - name: launchers
    expression: variables.claimants.filter(words, '--' in words && ('gate' in words || 'signer' in words))
  - name: launcherWords
    expression: 'size(variables.launchers) == 1 ? variables.launchers[0] : []'
  - name: grace
    expression: >-
      variables.launcherWords.exists(word, word.matches('^--grace=[0-9]{1,3}$'))
      ? int(variables.launcherWords.filter(word, word.matches('^--grace=[0-9]{1,3}$'))[0].substring(8))
      : '--grace' in variables.launcherWords &&
        variables.launcherWords.indexOf('--grace') + 1 < size(variables.launcherWords) &&
        variables.launcherWords[variables.launcherWords.indexOf('--grace') + 1].matches('^[0-9]{1,3}$')
      ? int(variables.launcherWords[variables.launcherWords.indexOf('--grace') + 1]) : 8
  - name: gateWords
    expression: 'size(variables.gates) == 1 ? variables.gates[0].args : []'
  # Minimum termination grace period in seconds, by the kind of signer; for a launcher it depends on --grace. Databases that
  # were killed during shutdown were corrupt.
  - name: least
    expression: >-
      size(variables.launchers) == 1 ? [variables.grace + 10, 30].max()
      : variables.gateWords.exists(word, word == '--keymanager' || word.startsWith('--keymanager=')) ? 90
      : variables.gateWords.exists(word, word == '--solana' || word.startsWith('--solana=')) ? 60 : 120
  - name: state
    expression: >-
      variables.gateWords.exists(word, word.startsWith('--state='))
      ? variables.gateWords.filter(word, word.startsWith('--state='))[0].substring(8)
      : '--state' in variables.gateWords && variables.gateWords.indexOf('--state') + 1 < size(variables.gateWords)
      ? variables.gateWords[variables.gateWords.indexOf('--state') + 1] : ''
  # Mount points of the signer's volumes, normalised.
  - name: mounts
    expression: >-
      size(variables.gates) == 1 && has(variables.gates[0].volumeMounts) ? variables.gates[0].volumeMounts.map(mount,
        {'name': string(mount.name), 'at': '/' + mount.mountPath.split('/').filter(part, part != '' && part != '.').join('/')}) : []
  # Paths with .. or with variables, which the kubelet expands, cannot be checked.
  - name: stateFolder
    expression: >-
      variables.state.startsWith('/') && !('..' in variables.state.split('/')) && !variables.state.contains('$')
      ? '/' + variables.state.split('/').filter(part, part != '' && part != '.').join('/') : ''
  - name: stateVolumes
    expression: >-
      variables.stateFolder == '' || variables.mounts.exists(mount, '..' in mount.at.split('/')) ? [] : variables.mounts
        .filter(mount, variables.stateFolder == mount.at || variables.stateFolder.startsWith(mount.at + '/'))
        .map(mount, mount.name)
  - name: lasting
    expression: >-
      (has(variables.spec.volumeClaimTemplates) ? variables.spec.volumeClaimTemplates.map(one, one.metadata.name) : []) +
      (has(variables.pod.volumes)
        ? variables.pod.volumes.filter(one, has(one.persistentVolumeClaim) || has(one.hostPath)).map(one, one.name) : [])
  # All commands and environment values, to search for double_sign_check_height.
  - name: texts
    expression: >-
      variables.words.map(words, words.join(' ').lowerAscii()) +
      variables.containers.map(one, has(one.env)
        ? one.env.filter(entry, has(entry.value)).map(entry, entry.value).join('\n').lowerAscii() : '')
  # The signer, and the containers that copy the key for it.
  - name: keyHolders
    expression: >-
      variables.gates + variables.first.filter(one, has(one.args) && 'copy-key' in one.args)
  - name: keyPaths
    expression: >-
      variables.keyHolders.map(one, one.args.join(' ')).map(line, line.startsWith('copy-key') ? line : line
        .findAll('--key(store)?[= ]/[^ ]+').join(' ')).join(' ').findAll('/[^ ]+')
  # A folder of key stores may be the mount point itself.
  - name: keyFolders
    expression: >-
      variables.gateWords.join(' ').findAll('--keystore[= ]/[^ ]+').map(word, word.substring(11))
        .filter(path, !path.endsWith('.json')).map(path, path + '/')
  - name: volumes
    expression: 'has(variables.pod.volumes) ? variables.pod.volumes : []'
  - name: keyVolumes
    expression: >-
      variables.volumes.filter(volume, variables.keyHolders.exists(one, has(one.volumeMounts) &&
        one.volumeMounts.exists(mount, mount.name == volume.name && (variables.keyPaths + variables.keyFolders).exists(path,
          path.startsWith(mount.mountPath.endsWith('/') ? mount.mountPath : mount.mountPath + '/')))))
  - name: keySecrets
    expression: >-
      variables.keyVolumes.filter(volume, has(volume.secret)).map(volume, volume.secret.secretName)
  - name: keyNames
    expression: >-
      variables.keyVolumes.map(volume, volume.name) + variables.volumes.filter(volume,
        has(volume.secret) && volume.secret.secretName in variables.keySecrets ||
        has(volume.projected) && volume.projected.sources.exists(source,
          has(source.secret) && source.secret.name in variables.keySecrets)).map(volume, volume.name)
  validations:
  - expression: variables.isSet || request.kind.kind == 'Pod'
    reason: Forbidden
    messageExpression: >-
      'a ' + request.kind.kind + ' may run two pods of one member at once: write a StatefulSet of one replica for each member'
  - expression: >-
      request.kind.kind != 'Pod' || variables.isOperated || has(object.metadata.ownerReferences) &&
      object.metadata.ownerReferences.exists(owner, owner.kind == 'StatefulSet' && owner.apiVersion.startsWith('apps/') &&
        has(owner.controller) && owner.controller)
    reason: Forbidden
    message: >-
      a pod that signs belongs to a StatefulSet with one replica, or to another operator that recreates it under the same
      name; if this pod does not sign, remove its label mainstay.dev/signer
  - expression: >-
      !variables.isOperated || size(variables.launchers) == 0 &&
      !variables.gateWords.exists(word, word.matches('^--(keymanager|solana)(=|$)'))
    reason: Forbidden
    message: >-
      the end of a launcher, and of a signer with --keymanager or --solana, is proven by a finalizer on its pod, which another
      operator may omit or remove: write a StatefulSet for this member
  - expression: >-
      request.kind.kind != 'Pod' || !('apps.kubernetes.io/pod-index' in object.metadata.labels) ||
      object.metadata.labels['apps.kubernetes.io/pod-index'] == '0'
    reason: Forbidden
    message: >-
      a member must be the first and only pod of its StatefulSet: write replicas: 1, and one StatefulSet for each member
  - expression: '!variables.isSet || !has(variables.spec.replicas) || variables.spec.replicas <= 1'
    reason: Forbidden
    message: >-
      a member is one pod: write replicas: 1, and one StatefulSet for each member
  - expression: >-
      !variables.isSet || !has(variables.spec.ordinals) || !has(variables.spec.ordinals.start) ||
      variables.spec.ordinals.start == 0
    reason: Forbidden
    message: >-
      a member must be the first pod of its StatefulSet: leave ordinals out
  - expression: >-
      !variables.isMember || size(variables.gates) + size(variables.launchers) == 1 && size(variables.claimants) == 1
    reason: Forbidden
    message: >-
      a member needs exactly one remote signer, which starts before its node and stops after it: write an init container with
      restartPolicy: Always and args: [signer, ...]; or, if its software has no remote signer socket, exactly one launcher: a
      container with signer, ..., --, COMMAND
  - expression: >-
      !variables.isSet || size(variables.launchers) == 0 || has(variables.spec.template.metadata.finalizers) &&
      'mainstay.dev/signer' in variables.spec.template.metadata.finalizers
    reason: Forbidden
    message: >-
      if the pod of a launcher is deleted by force, the evidence that its containers have ended is lost: write finalizers:
      [mainstay.dev/signer] into the metadata of the template
  - expression: >-
      !variables.isMember || size(variables.gates) != 1 || size(variables.stateVolumes) > 0 &&
      variables.stateVolumes.all(name, name in variables.lasting)
    reason: Forbidden
    message: >-
      the folder of the signer's --state must survive the pod: mount a volume of volumeClaimTemplates or a
      persistentVolumeClaim there (for tests on one machine, a hostPath), and write its path without .. or $
  # If two machines write the state, neither knows all signatures.
  - expression: >-
      !variables.isSet || !has(variables.spec.volumeClaimTemplates) || variables.spec.volumeClaimTemplates
        .filter(one, one.metadata.name in variables.stateVolumes && has(one.spec.accessModes))
        .all(one, one.spec.accessModes.all(mode, mode in ['ReadWriteOnce', 'ReadWriteOncePod']))
    reason: Forbidden
    message: >-
      two machines could mount the volume of the signer's --state: write accessModes: [ReadWriteOncePod] in its entry of
      volumeClaimTemplates
  - expression: >-
      !variables.isSet || size(variables.gates) != 1 || !has(variables.spec.persistentVolumeClaimRetentionPolicy) ||
      [has(variables.spec.persistentVolumeClaimRetentionPolicy.whenScaled) &&
         variables.spec.persistentVolumeClaimRetentionPolicy.whenScaled == 'Delete',
       has(variables.spec.persistentVolumeClaimRetentionPolicy.whenDeleted) &&
         variables.spec.persistentVolumeClaimRetentionPolicy.whenDeleted == 'Delete'].all(deletes, !deletes)
    reason: Forbidden
    message: >-
      the signer's state must survive the deletion and scaling of its StatefulSet: remove
      persistentVolumeClaimRetentionPolicy, or write Retain
  - expression: >-
      !variables.isMember || size(variables.gates) != 1 ||
      variables.containers.filter(one, !variables.keyHolders.exists(holder, holder.name == one.name))
        .all(one,
          (!has(one.volumeMounts) || one.volumeMounts.all(mount, !(mount.name in variables.keyNames))) &&
          (!has(one.env) || one.env.all(entry, !has(entry.valueFrom) || !has(entry.valueFrom.secretKeyRef) ||
            !(entry.valueFrom.secretKeyRef.name in variables.keySecrets))) &&
          (!has(one.envFrom) || one.envFrom.all(from, !has(from.secretRef) ||
            !(from.secretRef.name in variables.keySecrets))))
    reason: Forbidden
    message: >-
      a container with the key could sign without the remote signer: mount the key only into the remote signer, and into the
      container that copies it for the signer
  - expression: "!variables.isMember || !('--state-may-vanish' in variables.gateWords)"
    reason: Forbidden
    message: '--state-may-vanish is for tests without a cluster: remove it'
  # 30 is the default of Kubernetes.
  - expression: >-
      !variables.isMember || (has(variables.pod.terminationGracePeriodSeconds)
        ? variables.pod.terminationGracePeriodSeconds : 30) >= variables.least
    reason: Forbidden
    messageExpression: >-
      'the node needs time to shut down, and its signer to seal its signing term: write terminationGracePeriodSeconds: ' +
      string(variables.least) + ' or more'
  # Only a literal 0 is allowed, a pattern that searches for the setting (.* or [...]), or prose. Anything else could be a
  # number.
  - expression: >-
      !variables.isMember || variables.texts.all(text,
        size(text.findAll('double_sign_check_height')) == size(text.findAll(
          r"""double_sign_check_height([\s=:"'\\]*0(["'\\]*([\s/;|&),}#]|$)|\\n)|[\s=]*(\.[*+]|\[[^\]]*\][*+])|["']?\s+[a-z/]|["']?\s*$)"""))) &&
      variables.containers.all(one, !has(one.env) || one.env.all(entry,
        !entry.name.lowerAscii().endsWith('double_sign_check_height') ||
        !has(entry.valueFrom) && has(entry.value) && entry.value == '0'))
    reason: Forbidden
    message: >-
      a standby finds the active signer's signatures in recent blocks and would halt: write double_sign_check_height = 0
      literally; the remote signer prevents double signing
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
{{- end }}
