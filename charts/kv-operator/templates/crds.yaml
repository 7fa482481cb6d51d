{{- include "kv-operator.restoreDefaults" . -}}
{{- if .Values.crds.enabled }}
{{- $annotations := deepCopy .Values.crds.annotations }}
{{- if .Values.crds.keep }}
{{- $_ := set $annotations "helm.sh/resource-policy" "keep" }}
{{- end }}
{{- $metadata := printf "\nmetadata:\n  %s\n" (include "kv-operator.labelsAndAnnotations" (dict "root" . "annotations" $annotations) | nindent 2 | trim) }}
{{- range $path, $_ := .Files.Glob "files/crds/*.yaml" }}
---
{{ $.Files.Get $path | replace "\nmetadata:\n" $metadata }}
{{- end }}
{{- end }}
