{{- $annotations := deepCopy (.Values.annotations | default dict) }}
{{- if .Values.keep }}
{{- $_ := set $annotations "helm.sh/resource-policy" "keep" }}
{{- end }}
apiVersion: kvoperator.io/v1
kind: KvCluster
metadata:
  {{- include "kv-cluster.metadata" (dict "root" . "annotations" $annotations) | nindent 2 }}
spec:
  {{- include "kv-cluster.spec" . | nindent 2 }}
