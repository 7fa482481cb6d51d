{{- with .Values.podMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "kv-cluster.metadata" (dict "root" $ "labels" .labels) | nindent 2 }}
spec:
  # The job label names the cluster and the instance label the member, as etcd's dashboards and alerts expect.
  jobLabel: kvoperator.io/cluster
  selector:
    matchLabels:
      app.kubernetes.io/name: kv-node
      kvoperator.io/cluster: {{ include "kv-cluster.name" $ | quote }}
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
