{{- include "kv-operator.restoreDefaults" . -}}
{{- if .Values.pdb.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "kv-operator.metadata" (dict "root" . "suffix" "") | nindent 2 }}
spec:
  maxUnavailable: {{ .Values.pdb.maxUnavailable }}
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "kv-operator.selectorLabels" . | nindent 6 }}
{{- end }}
