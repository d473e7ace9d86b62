{{/* A validation: of the metadata, only these annotations change. An owner could get an object deleted. */}}
{{- define "mainstay.metadataStays" -}}
- expression: >-
    {{- include "mainstay.equalExcept" (dict "a" "object.metadata" "b" "oldObject.metadata" "except" (list "annotations" "managedFields" "generation" "resourceVersion")) | nindent 4 }} &&
    {{- include "mainstay.equalExcept" (dict "a" "object.metadata.?annotations.orValue({})" "b" "oldObject.metadata.?annotations.orValue({})" "except" .) | nindent 4 }}
  reason: Forbidden
  message: of the metadata, Mainstay can change only its own annotations
{{- end }}

{{- define "mainstay.bound.grow" -}}
variables:
- {name: size, expression: "quantity(dyn(object.spec).resources.requests.storage)"}
validations:
{{ include "mainstay.metadataStays" (list "mainstay.dev/grown-at") }}
- expression: >-
    {{- include "mainstay.equalExcept" (dict "a" "object.spec" "b" "oldObject.spec" "except" (list "resources")) | nindent 4 }} &&
    variables.size.isGreaterThan(quantity(dyn(oldObject.spec).resources.requests.storage)) &&
    !variables.size.isGreaterThan(quantity('{{ .Values.grow.max }}'))
  reason: Forbidden
  message: Mainstay can only enlarge a claim, up to {{ .Values.grow.max }} (grow.max of its chart)
{{- end }}

{{/* The API server itself limits this subresource to the resources and the resize policy of containers. */}}
{{- define "mainstay.bound.memory" -}}
variables:
- {name: after, expression: "dyn(object.spec).containers + dyn(object.spec).?initContainers.orValue([])"}
- {name: before, expression: "dyn(oldObject.spec).containers + dyn(oldObject.spec).?initContainers.orValue([])"}
validations:
- expression: >-
    dyn(object.spec).?resources == dyn(oldObject.spec).?resources &&
    variables.after.all(new, variables.before.all(old, new.name != old.name || new == old ||
      new.?resizePolicy == old.?resizePolicy &&
      new.resources.?limits.?cpu == old.resources.?limits.?cpu &&
      new.resources.?requests.?cpu == old.resources.?requests.?cpu &&
      has(old.resources.limits) && has(old.resources.limits.memory) &&
      quantity(new.resources.limits.memory).isGreaterThan(quantity(old.resources.limits.memory)) &&
      !quantity(new.resources.limits.memory).isGreaterThan(quantity('{{ .Values.memory.max }}')) &&
      new.resources.requests.memory in [old.resources.requests.memory, new.resources.limits.memory]))
  reason: Forbidden
  message: Mainstay can only raise a memory limit, up to {{ .Values.memory.max }} (memory.max of its chart)
{{- end }}

{{/* An order empties a volume, so writing one takes the permission to delete claims. */}}
{{- define "mainstay.bound.orders" -}}
validations:
- expression: >-
    object.?data.orValue({}).all(pod, oldObject != null && oldObject.?data[?pod] == object.?data[?pod]) &&
      !has(object.binaryData) ||
    authorizer.group('mainstay.dev').resource('networkledgers').check('update').allowed() ||
    authorizer.group('').resource('persistentvolumeclaims').namespace(request.namespace).check('delete').allowed()
  reason: Forbidden
  message: an order in this ConfigMap replaces the data of a node, which needs the verb delete on persistentvolumeclaims
{{- end }}

{{/* Whether a known line is found in a log reveals a little about that log. */}}
{{- define "mainstay.bound.log-lines" -}}
validations:
- expression: authorizer.group('').resource('pods').subresource('log').namespace(request.namespace).check('get').allowed()
  reason: Forbidden
  message: logLines needs the verb get on pods/log in this namespace
{{- end }}

{{- define "mainstay.bound.claims" -}}
{{- with .Values.resync.snapshots -}}
validations:
- expression: >-
    request.operation != 'CREATE' || object.metadata.name.startsWith('mainstay-resync-') &&
    !has(object.spec.volumeName) && !has(object.spec.selector) &&
    object.spec.?dataSource.?kind.orValue('') == 'VolumeSnapshot' &&
    !dyn(object.spec).?dataSourceRef[?'namespace'].hasValue() &&
    !quantity(dyn(object.spec).resources.requests.storage).isGreaterThan(quantity('{{ .max }}'))
  reason: Forbidden
  message: >-
    Mainstay can create only a claim mainstay-resync-NAME from a snapshot, of up to {{ .max }} (resync.snapshots.max of its
    chart)
- expression: >-
    request.operation != 'DELETE' ||
    {{ toJson (append .claimPrefixes "mainstay-resync-") }}.exists(prefix, oldObject.metadata.name.startsWith(prefix))
  reason: Forbidden
  message: Mainstay can delete only claims whose names begin as resync.snapshots.claimPrefixes of its chart says
{{- end }}
{{- end }}

{{- define "mainstay.bound.volumes" -}}
variables:
- {name: before, expression: "dyn(oldObject.spec).claimRef"}
- {name: after, expression: "dyn(object.spec).claimRef"}
- name: ownPolicy
  expression: >-
    oldObject.metadata.?annotations[?'mainstay.dev/reclaim-policy'].orValue(oldObject.spec.persistentVolumeReclaimPolicy)
- name: isStaged
  expression: >-
    variables.before.name.startsWith('mainstay-resync-') || variables.after.name.startsWith('mainstay-resync-') &&
    !has(variables.before.uid)
# A replaced volume is reserved for its own claim, or that is taken back.
- name: returnsToItsClaim
  expression: >-
    variables.after.name == variables.before.name && oldObject.metadata.?annotations[?'mainstay.dev/replaced-by'].hasValue() &&
    (has(variables.after.uid) ? !has(variables.before.uid) : oldObject.?status.?phase.orValue('') == 'Released')
validations:
{{ include "mainstay.metadataStays" (list "mainstay.dev/resync" "mainstay.dev/reclaim-policy" "mainstay.dev/replaced-by") }}
- expression: >-
    has(oldObject.spec.claimRef) && has(object.spec.claimRef) &&
    variables.after['namespace'] == variables.before['namespace'] &&
    {{- with .Values.namespaces }}
    variables.before['namespace'] in {{ toJson . }} &&
    {{- end }}
    [variables.before, variables.after].all(claim,
      {{ toJson (append .Values.resync.snapshots.claimPrefixes "mainstay-resync-") }}.exists(prefix, claim.name.startsWith(prefix)))
  reason: Forbidden
  message: Mainstay can change only the volumes of claims whose names begin as resync.snapshots.claimPrefixes of its chart says
- expression: >-
    {{- include "mainstay.equalExcept" (dict "a" "object.spec" "b" "oldObject.spec" "except" (list "claimRef" "persistentVolumeReclaimPolicy")) | nindent 4 }} &&
    (object.spec.?claimRef == oldObject.spec.?claimRef || variables.isStaged || variables.returnsToItsClaim)
  reason: Forbidden
  message: Mainstay can give another claim only to a volume that it has made from a snapshot
- expression: >-
    object.spec.persistentVolumeReclaimPolicy in ['Retain', string(variables.ownPolicy)] &&
    object.metadata.?annotations[?'mainstay.dev/reclaim-policy'].orValue('Retain') in ['Retain', string(variables.ownPolicy)]
  reason: Forbidden
  message: Mainstay can only retain a volume, and give it its own reclaim policy back
{{- end }}

{{- $granted := splitList "," (include "mainstay.granted" .) }}
{{- if and .Values.admission.enabled (not (.Values.arbiter).sites) }}
{{- if has "logs" $granted }}
{{- include "mainstay.bound" (dict "root" . "name" "log-lines" "group" "mainstay.dev" "resources" "nodehealthpolicies" "operations" "CREATE, UPDATE"
  "match" "has(object.spec.logLines) && (oldObject == null || object.spec != oldObject.spec)") }}
{{- end }}
{{- if has "grow" $granted }}
{{- include "mainstay.bound" (dict "root" . "name" "grow" "resources" "persistentvolumeclaims" "operations" "UPDATE") }}
{{- end }}
{{- if has "memory" $granted }}
{{- include "mainstay.bound" (dict "root" . "name" "memory" "resources" "pods/resize" "operations" "UPDATE") }}
{{- end }}
{{- if has "resync" $granted }}
{{- include "mainstay.bound" (dict "root" . "name" "orders" "resources" "configmaps" "operations" "CREATE, UPDATE"
  "match" "object.metadata.?name.orValue('') == 'mainstay-resync'") }}
{{- end }}
{{- if has "snapshots" $granted }}
{{- include "mainstay.bound" (dict "root" . "name" "claims" "resources" "persistentvolumeclaims" "operations" "CREATE, DELETE") }}
{{- include "mainstay.bound" (dict "root" . "name" "volumes" "resources" "persistentvolumes" "operations" "UPDATE") }}
{{- end }}
{{- end }}
