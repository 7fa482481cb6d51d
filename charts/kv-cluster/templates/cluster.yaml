{{- $annotations := deepCopy .Values.annotations }}
{{- if .Values.keep }}
{{- $_ := set $annotations "helm.sh/resource-policy" "keep" }}
{{- end }}
{{- $spec := deepCopy .Values.spec }}
{{- with include "kv-cluster.quota" . }}
{{- $_ := set $spec.storage "quota" . }}
{{- end }}
apiVersion: kvoperator.io/v1
kind: KvCluster
metadata:
  {{- include "kv-cluster.metadata" (dict "root" . "annotations" $annotations) | nindent 2 }}
spec:
  {{- toYaml $spec | nindent 2 }}
