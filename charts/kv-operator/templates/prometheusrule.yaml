{{- include "kv-operator.restoreDefaults" . -}}
{{- with .Values.metrics.prometheusRule }}
{{- if .enabled }}
{{- $groups := list }}
{{- range $path, $_ := $.Files.Glob "files/alerts/*.yaml" }}
{{- $text := $.Files.Get $path | replace "OPERATOR_NAMESPACE" (include "kv-operator.namespace" $) }}
{{- $rules := include "kv-operator.alerts" (dict "text" $text "options" $.Values.metrics.prometheusRule) | fromJsonArray }}
{{- if $rules }}
{{- $groups = append $groups (dict "name" (printf "kvoperator.%s" (base $path | trimSuffix ".yaml")) "rules" $rules) }}
{{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "kv-operator.metadata" (dict "root" $ "suffix" "" "labels" .labels) | nindent 2 }}
spec:
  groups:
    {{- toYaml $groups | nindent 4 }}
{{- end }}
{{- end }}
