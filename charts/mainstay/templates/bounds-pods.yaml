{{/* CEL: the image of this container without its tag and digest. A registry may have a port. */}}
{{- define "mainstay.repositoryOf" -}}
string({{ . }}.image).find('^([^@]*/)?[^:@]+')
{{- end }}

{{/* The variables `after` and `before`, the containers of these lists, and `changed`, those with a new image. */}}
{{- define "mainstay.changedContainers" -}}
{{- range $name, $object := dict "after" "object" "before" "oldObject" }}
- {name: {{ $name }}, expression: "[]{{ range $ }} + dyn({{ $object }}.spec).?{{ . }}.orValue([]){{ end }}"}
{{- end }}
- name: changed
  expression: variables.after.filter(new, !variables.before.exists(old, old.name == new.name && old.image == new.image))
{{- end }}

{{/*
Validations: each container `new` of the list `containers` has one of upgrade.images, which may follow the image of a
container `old` of the list `former`. The images are in the policy itself: of several parameter objects all would have to
agree, and a missing one would either allow any image or block every update of a pod.
*/}}
{{- define "mainstay.listedImages" -}}
{{- $upgrade := .root.Values.upgrade -}}
- expression: >-
    {{ .containers }}.all(new,
    {{- include "mainstay.isListed" (dict "list" $upgrade.images "text" "new.image") | nindent 6 }})
  reason: Forbidden
  message: Mainstay can use only the images that upgrade.images of its chart lists
- expression: >-
    {{ .containers }}.all(new, {{ .former }}.exists(old,
      {{ include "mainstay.repositoryOf" "old" }} in
        [{{ include "mainstay.repositoryOf" "new" }}{{ range $upgrade.formerRepositories }}, '{{ . }}'{{ end }}]))
  reason: Forbidden
  message: >-
    Mainstay can replace only an image of the same repository, or of one that upgrade.formerRepositories of its chart lists
{{- end }}

{{/* Another spelling of the digest that a container runs restarts it with the same program. Only the kubelet writes imageID. */}}
{{- define "mainstay.bound.images" -}}
variables:
{{- include "mainstay.changedContainers" (list "containers" "initContainers") }}
- name: replaced
  expression: >-
    variables.changed
    {{- if (.Values.containerRestart).enabled }}.filter(new, !(
      'mainstay.dev/pinned-images' in object.metadata.?annotations.orValue({}) &&
      new.image.matches('^[^@]+@sha256:[0-9a-f]{64}$') &&
      oldObject.?status.?containerStatuses.orValue([]).exists(runs, runs.name == new.name &&
        runs.?imageID.orValue('').endsWith(string(new.image).split('@')[1])) &&
      variables.before.exists(old, old.name == new.name &&
        {{ include "mainstay.repositoryOf" "old" }} == {{ include "mainstay.repositoryOf" "new" }})))
    {{- end }}
validations:
{{- if (.Values.upgrade).enabled }}
{{ include "mainstay.listedImages" (dict "root" . "containers" "variables.replaced" "former" "variables.before.filter(old, old.name == new.name)") }}
{{- else }}
- expression: size(variables.replaced) == 0
  reason: Forbidden
  message: >-
    Mainstay can set an image only to the digest that its container runs, in the same repository, and with the annotation
    mainstay.dev/pinned-images
{{- end }}
{{- end }}

{{/* Any other ephemeral container could run a command beside the node's keys. OpenShift adds the pod's seLinuxOptions. */}}
{{- define "mainstay.bound.pulls" -}}
variables:
{{- include "mainstay.changedContainers" (list "ephemeralContainers") }}
validations:
{{ include "mainstay.listedImages" (dict "root" . "containers" "variables.changed" "former" "oldObject.spec.containers") }}
- expression: >-
    variables.changed.all(new, new.name.startsWith('mainstay-pull-') && new.?command.orValue([]) == ['/dev/null'] &&
      new.?terminationMessagePath.orValue('') == '/dev/termination-log' &&
      new.all(key, key in ['name', 'image', 'imagePullPolicy', 'command', 'resources', 'securityContext',
        'terminationMessagePath', 'terminationMessagePolicy']))
  reason: Forbidden
  message: Mainstay can add an ephemeral container only to pull its image, without a command that can run
- expression: >-
    variables.changed.map(new, new.?securityContext.orValue({})).all(context,
      context.?runAsNonRoot.orValue(false) && context.?runAsUser.orValue(0) > 0 &&
      !context.?allowPrivilegeEscalation.orValue(true) && !context.?privileged.orValue(false) &&
      'ALL' in context.?capabilities.?drop.orValue([]) && !context.?capabilities.?add.hasValue() &&
      context.?seccompProfile.?type.orValue('') == 'RuntimeDefault' &&
      (!has(context.seLinuxOptions) || context.?seLinuxOptions == dyn(oldObject.spec).?securityContext.?seLinuxOptions) &&
      context.all(key, key in ['runAsNonRoot', 'runAsUser', 'runAsGroup', 'allowPrivilegeEscalation', 'privileged',
        'capabilities', 'seccompProfile', 'seLinuxOptions', 'readOnlyRootFilesystem']))
  reason: Forbidden
  message: Mainstay can add an ephemeral container only without root, capabilities and privileges
{{- end }}

{{/*
A pod that is removed without a grace period is replaced while it may still run. The API server sets that of a pod that has
ended, or has no machine, to zero by itself. An eviction does not show its pod.
*/}}
{{- define "mainstay.bound.force" -}}
variables:
- name: isForced
  expression: >-
    request.operation == 'DELETE' && dyn(request.options).?gracePeriodSeconds.orValue(1) == 0 && has(oldObject.spec.nodeName) &&
    !(oldObject.?status.?phase.orValue('') in ['Succeeded', 'Failed']) &&
    oldObject.spec.?terminationGracePeriodSeconds.orValue(1) != 0
validations:
- expression: request.operation == 'DELETE' || dyn(object).?deleteOptions.?gracePeriodSeconds.orValue(1) > 0
  reason: Forbidden
  message: Mainstay can evict a pod only with a grace period
{{- if (.Values.move).enabled }}
- expression: >-
    !variables.isForced || has(oldObject.metadata.deletionTimestamp) &&
    !oldObject.metadata.?labels.orValue({}).exists(label, label in ['mainstay.dev/signing', 'mainstay.dev/signer']) &&
    !('mainstay.dev/signer' in oldObject.metadata.?finalizers.orValue([]))
  reason: Forbidden
  message: Mainstay can delete a pod by force only if it is terminating, and no member of a failover group
{{- else }}
- expression: '!variables.isForced'
  reason: Forbidden
  message: Mainstay can delete a pod by force only with move.enabled of its chart
{{- end }}
{{- end }}

{{- if and .Values.admission.enabled (not (.Values.arbiter).sites) }}
{{- include "mainstay.bound" (dict "root" . "name" "force" "resources" "pods, pods/eviction" "operations" "CREATE, DELETE") }}
{{- if or (.Values.upgrade).enabled (.Values.containerRestart).enabled }}
{{- include "mainstay.bound" (dict "root" . "name" "images" "resources" "pods" "operations" "UPDATE") }}
{{- end }}
{{- if (.Values.upgrade).enabled }}
{{- include "mainstay.bound" (dict "root" . "name" "pulls" "resources" "pods/ephemeralcontainers" "operations" "UPDATE") }}
{{- end }}
{{- end }}
