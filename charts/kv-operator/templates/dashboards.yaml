{{- include "kv-operator.restoreDefaults" . -}}
{{- with .Values.dashboards }}
{{- if .enabled }}
{{- range $path, $_ := $.Files.Glob "files/dashboards/*.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kv-operator.metadata" (dict
    "root" $
    "suffix" (printf "-dashboard-%s" (base $path | trimSuffix ".json"))
    "namespace" $.Values.dashboards.namespace
    "labels" $.Values.dashboards.labels
    "annotations" $.Values.dashboards.annotations) | nindent 2 }}
data:
  {{ base $path }}: |-
    {{- $.Files.Get $path | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}
