{{/*
An address has a key if one of its parts that match `suspect` does not match `harmless`. Suspect are a login, a parameter
with the name of a secret, and long or random words. Harmless are the host, words in camel case, and the ids of Avalanche's
chains and of Amazon's workspaces. `mainstay check` has the same rule for the paths of references.
*/}}
{{- define "mainstay.keyPatterns" -}}
suspect: '^[a-z]+://[^/?#]*|[?&][^=&]*(?i:key|token|secret|pass|sig|auth|code)[^=&]*=|ext/bc/[^/]+|/v[23]/[a-z0-9_-]*[A-Z][A-Za-z0-9_-]{15,}|(ws-)?[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){4}|[A-Za-z0-9]{20,}|[0-9a-f]{16}|([a-z]+[A-Z0-9]+[-_]?){4,}[a-z]*'
harmless: '^([a-z]+://[^@]*|ext/bc/.*|ws-.*|[a-z]{2,12}([A-Z][a-z]{2,12})+)$'
{{- end }}

{{/* Fails if `url`, the value at `place`, seems to have a key. `instead`: what to write. No message quotes the address. */}}
{{- define "mainstay.refuseKey" -}}
{{- $patterns := include "mainstay.keyPatterns" . | fromYaml -}}
{{- range regexFindAll $patterns.suspect (toString (.url | default "")) -1 -}}
{{- if not (regexMatch $patterns.harmless .) -}}
{{- fail (printf "config.%s seems to have a key, which would be in a ConfigMap: %s" $.place $.instead) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* The same for all addresses and headers of `server`, which is a receiver or Prometheus. */}}
{{- define "mainstay.refuseKeysOfServer" -}}
{{- range prepend (.server.urls | default list) .server.url -}}
{{- include "mainstay.refuseKey" (dict "url" . "place" (print $.place ".url") "instead" $.instead) -}}
{{- end -}}
{{- range $name, $_ := .server.headers -}}
{{- if regexMatch "(?i)key|token|secret|pass|auth|cookie" $name -}}
{{- fail (printf "config.%s.headers.%s seems to be a key, which would be in a ConfigMap: put it into a Secret, and name its file in headerFiles or authorizationFile" $.place $name) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Fails if the configuration has a key. The operator accepts one, because its file may come from a Secret. */}}
{{- define "mainstay.refuseKeys" -}}
{{- $inHeader := "put it into a Secret, and name its file in authorizationFile or headerFiles" -}}
{{- range $name, $sink := .sinks -}}
{{- range $kind, $instead := dict "webhook" "put the address into a Secret, set url to null, and name the file in urlFile (docs/notifications.md)" "alertmanager" $inHeader "telegram" "put it into a Secret, and name its file in tokenFile" "pagerduty" "put it into a Secret, and name its file in routingKeyFile" -}}
{{- with get ($sink | default dict) $kind -}}
{{- $place := printf "sinks.%s.%s" $name $kind -}}
{{- include "mainstay.refuseKeysOfServer" (dict "server" . "place" $place "instead" $instead) -}}
{{- if eq $kind "webhook" -}}
{{- /* Without its scheme, the host is checked too: only urlFile can hide one. */ -}}
{{- include "mainstay.refuseKey" (dict "url" (regexReplaceAll "^[a-z]+://" (.url | default "") "") "place" (print $place ".url") "instead" $instead) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- include "mainstay.refuseKey" (dict "url" ($sink).proxyUrl "place" (printf "sinks.%s.proxyUrl" $name) "instead" "use a proxy that needs none") -}}
{{- end -}}
{{- with .prometheus -}}
{{- /* Its path names a project or a tenant, and no file could hold it. */ -}}
{{- $server := dict "url" (regexReplaceAll "^([a-z]+://[^/?#]*)[^?#]*" (.url | default "") "${1}") "headers" .headers -}}
{{- include "mainstay.refuseKeysOfServer" (dict "server" $server "place" "prometheus" "instead" $inHeader) -}}
{{- end -}}
{{- range $name, $credential := .credentials -}}
{{- include "mainstay.refuseKey" (dict "url" ($credential).url "place" (printf "credentials.%s.url" $name) "instead" "put it into a Secret, and name its file in urlFile (docs/credentials.md)") -}}
{{- end -}}
{{- range list "referenceProxyUrl" "dashboardUrl" -}}
{{- include "mainstay.refuseKey" (dict "url" (get $ .) "place" . "instead" "use an address that needs none") -}}
{{- end -}}
{{- end }}
