{{- include "kv-operator.restoreDefaults" . -}}
# A ready operator has synced its caches. That proves that API access and RBAC work and that the CRDs are installed.
apiVersion: v1
kind: Pod
metadata:
  name: "{{ include "kv-operator.fullname" . }}-test-ready"
  namespace: {{ include "kv-operator.namespace" . | quote }}
  # These labels differ from the operator's, so that the Service does not select this pod.
  labels:
    app.kubernetes.io/name: {{ include "kv-operator.name" . }}-test
    app.kubernetes.io/managed-by: {{ .Release.Service }}
    {{- with .Values.commonLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  {{- with .Values.imagePullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  securityContext:
    {{- include "kv-operator.podSecurityContext" . | nindent 4 }}
  containers:
    - name: ready
      image: {{ include "kv-operator.image" . }}
      imagePullPolicy: {{ include "kv-operator.pullPolicy" . }}
      args:
        - probe
        - http://{{ include "kv-operator.fullname" . }}.{{ include "kv-operator.namespace" . }}.svc.{{ .Values.config.clusterDomain }}:{{ .Values.config.healthPort }}/readyz
      env:
        - { name: DOTNET_EnableDiagnostics, value: "0" }
      resources:
        {{- toYaml .Values.resources | nindent 8 }}
      securityContext:
        {{- toYaml .Values.securityContext | nindent 8 }}
