{{- include "kv-operator.restoreDefaults" . -}}
{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "kv-operator.serviceAccountName" . | quote }}
  namespace: {{ include "kv-operator.namespace" . | quote }}
  {{- include "kv-operator.labelsAndAnnotations" (dict "root" . "annotations" .Values.serviceAccount.annotations) | nindent 2 }}
automountServiceAccountToken: false
{{- end }}
