{{- with .Values.prometheusRule }}
{{- if .enabled }}
{{- $rules := include "kv-cluster.alerts" (dict "text" ($.Files.Get "files/members.yaml") "options" .) | fromJsonArray }}
{{- /* Each metric gets a selector for this cluster, so that the rules of two clusters do not report the same member. */}}
{{- $namespace := default $.Release.Namespace $.Values.namespaceOverride }}
{{- $selector := printf "{namespace=%q,job=%q}" $namespace (include "kv-cluster.name" $) }}
{{- range $rule := $rules }}
{{- $_ := set $rule "expr" (regexReplaceAll "\\b(etcd|os|kv_node)_\\w+" $rule.expr (print "${0}" $selector)) }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "kv-cluster.metadata" (dict "root" $ "labels" .labels) | nindent 2 }}
spec:
  groups:
    - name: kvoperator.members
      rules:
        {{- toYaml $rules | nindent 8 }}
{{- end }}
{{- end }}
