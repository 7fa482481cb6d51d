{{- include "kv-operator.restoreDefaults" . -}}
{{- if eq (int .Values.config.healthPort) (int .Values.config.metricsPort) }}
{{- fail "config.healthPort and config.metricsPort must differ, because the operator pod listens on both. Change one of them." }}
{{- end }}
apiVersion: v1
kind: Service
metadata:
  {{- include "kv-operator.metadata" (dict "root" . "suffix" "") | nindent 2 }}
spec:
  selector:
    {{- include "kv-operator.selectorLabels" . | nindent 4 }}
  ports:
    - { name: health, port: {{ .Values.config.healthPort }}, targetPort: health, protocol: TCP }
    - { name: metrics, port: {{ .Values.config.metricsPort }}, targetPort: metrics, protocol: TCP }
