{{- include "kv-operator.restoreDefaults" . -}}
{{- with .Values.metrics.podMonitor }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "kv-operator.metadata" (dict "root" $ "suffix" "" "labels" .labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "kv-operator.selectorLabels" $ | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ .interval }}
      # Cluster metrics must keep the cluster's namespace label instead of getting the operator's.
      honorLabels: true
      {{- with .relabelings }}
      relabelings:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .metricRelabelings }}
      metricRelabelings:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- end }}
{{- with .Values.metrics.serviceMonitor }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "kv-operator.metadata" (dict "root" $ "suffix" "" "labels" .labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "kv-operator.selectorLabels" $ | nindent 6 }}
  endpoints:
    - port: metrics
      interval: {{ .interval }}
      honorLabels: true
{{- end }}
{{- end }}
{{- with .Values.metrics.members }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "kv-operator.metadata" (dict "root" $ "suffix" "-members" "labels" .labels) | nindent 2 }}
spec:
  # The job label names the cluster and the instance label the member, as etcd's dashboards and alerts expect.
  jobLabel: kvoperator.io/cluster
  namespaceSelector:
    {{- with $.Values.watchNamespaces }}
    matchNames:
      {{- toYaml . | nindent 6 }}
    {{- else }}
    any: true
    {{- end }}
  selector:
    matchLabels: { app.kubernetes.io/name: kv-node }
  podMetricsEndpoints:
    - port: metrics
      interval: {{ .interval }}
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_name]
          targetLabel: instance
      {{- with .metricRelabelings }}
      metricRelabelings:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- end }}
