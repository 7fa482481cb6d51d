{{- include "kv-operator.restoreDefaults" . -}}
{{- with .Values.networkPolicy }}
{{- if .enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "kv-operator.metadata" (dict "root" $ "suffix" "") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "kv-operator.selectorLabels" $ | nindent 6 }}
  policyTypes: [Ingress{{ if .egress.enabled }}, Egress{{ end }}]
  ingress:
    - ports:
        - { port: {{ $.Values.config.healthPort }}, protocol: TCP }
    - ports:
        - { port: {{ $.Values.config.metricsPort }}, protocol: TCP }
      {{- with .metricsFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- with .extraIngress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- if .egress.enabled }}
  egress:
    # DNS. A policy sees the port of the DNS pods, which is 5353 on OpenShift.
    - ports:
        - { port: 53, protocol: UDP }
        - { port: 53, protocol: TCP }
        - { port: 5353, protocol: UDP }
        - { port: 5353, protocol: TCP }
    - ports:
        {{- range .egress.apiServerPorts }}
        - { port: {{ . }}, protocol: TCP }
        {{- end }}
      {{- with .egress.apiServerCIDRs }}
      to:
        {{- range . }}
        - ipBlock: { cidr: {{ quote . }} }
        {{- end }}
      {{- end }}
    # The members' client and metrics ports.
    - ports:
        - { port: 2379, protocol: TCP }
        - { port: 2381, protocol: TCP }
      to:
        - namespaceSelector: {}
          podSelector:
            matchLabels: { app.kubernetes.io/name: kv-node }
    # The status port of archivers and standbys. All pods of tools have this label.
    - ports:
        - { port: 2381, protocol: TCP }
      to:
        - namespaceSelector: {}
          podSelector:
            matchLabels: { app.kubernetes.io/name: kv-snapshot }
    {{- with .extraEgress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
