{{/* All who may read a Network see its addresses. One that is stored already stays, so that the Network can be edited. */}}
{{- define "mainstay.bound.references" -}}
{{- $patterns := include "mainstay.keyPatterns" . | fromYaml -}}
variables:
- {name: before, expression: "oldObject == null ? [] : oldObject.spec.?references.orValue([])"}
validations:
- expression: >-
    object.spec.?references.orValue([]).all(reference, [reference.url, reference.?rest.orValue('')].all(url,
      variables.before.exists(old, url in [old.url, old.?rest.orValue('')]) ||
      string(url).findAll('{{ $patterns.suspect }}').all(part, part.matches('{{ $patterns.harmless }}'))))
  message: >-
    the address of a reference seems to contain a key, which all readers of the Network would see: write it without, and the
    whole one into a urlFile of the chart's config.credentials
{{- end }}

{{/*
Mainstay sends the requests of a policy in every mode, and both a method and a GET can write: debug_setHead, or CometBFT's
/unsafe_flush_mempool. So an author who chooses a request, or the pods that get it, has to be allowed to send it.
*/}}
{{- define "mainstay.bound.requests" -}}
variables:
- {name: spec, expression: "dyn(object.spec)"}
- {name: usualPaths, expression: "['', '/', '/metrics', '/debug/metrics/prometheus', '/relayer/metrics', '/ext/bc/C/rpc']"}
- name: chooses
  expression: >-
    variables.spec.?client.?requests.orValue([]).size() > 0 ||
    [variables.spec.?client.?apiPath, variables.spec.?client.?metricsPath].exists(path,
      !(path.orValue('') in variables.usualPaths)) ||
    variables.spec.?telemetry.orValue([]).exists(source, has(source.httpJson) ||
      source.exists(kind, type(source[kind]) == map && !(source[kind].?path.orValue('') in variables.usualPaths)))
validations:
- expression: >-
    !variables.chooses ||
    oldObject != null && ['client', 'telemetry', 'selector'].all(field, variables.spec[?field] == dyn(oldObject.spec)[?field]) ||
    authorizer.group('').resource('pods').subresource('proxy').namespace(request.namespace).check('create').allowed()
  reason: Forbidden
  messageExpression: >-
    'Mainstay would send own requests to pods in namespace ' + request.namespace + ' on behalf of ' + request.userInfo.username +
    ', who may not: ask for a Role that allows the verb create on pods/proxy there, or leave httpJson, requests and paths out'
{{- end }}

{{/*
A sink is open to all if it is a default sink, and to its `namespaces` if it has them. The check is made when a sink is
named, and not when an alert is sent, so that it can silence no stored object.
*/}}
{{- define "mainstay.bound.sinks" -}}
{{- $closed := list -}}
{{- range $name, $sink := (.Values.config).sinks -}}
{{- if not (or ($sink).namespaces (has $name ($.Values.config.defaultSinks | default list))) }}{{ $closed = append $closed $name }}{{ end -}}
{{- end -}}
variables:
- name: named
  expression: >-
    request.resource.resource == 'noderemediations'
      ? dyn(object.spec).action.?page.?sinks.orValue([]) : dyn(object.spec).?notify.orValue([])
- name: before
  expression: "oldObject == null ? [] : dyn(oldObject.spec).?notify.orValue([])"
- name: closed
  expression: variables.named.filter(sink, sink in {{ toJson $closed }} && !(sink in variables.before))
validations:
# An operator process takes the sinks of a page from its policy. A remediation's spec cannot change.
- expression: >-
    variables.closed.all(sink,
      authorizer.group('mainstay.dev').resource('sinks').namespace(request.namespace).name(string(sink)).check('use').allowed()) ||
    request.resource.resource == 'noderemediations' &&
    (oldObject != null || authorizer.group('mainstay.dev').resource('networkledgers').check('update').allowed())
  reason: Forbidden
  messageExpression: >-
    'the sink ' + string(variables.closed[0]) + ' is not open to namespace ' + request.namespace +
    ': ask to have that added to its namespaces in the values of the chart, or leave notify out to use the default sinks'
{{- end }}

{{- if and .Values.admission.enabled (not (.Values.arbiter).sites) }}
{{- range $name, $resources := dict "references" "networks" "requests" "nodehealthpolicies" "sinks" "nodehealthpolicies, failovergroups, noderemediations" }}
{{- include "mainstay.bound" (dict "root" $ "name" $name "group" "mainstay.dev" "resources" $resources "operations" "CREATE, UPDATE" "match" "true") }}
{{- end }}
{{- end }}
