{{- include "kv-operator.restoreDefaults" . -}}
{{- if .Values.rbac.create }}
{{- $namespaced := include "kv-operator.rules" (dict "root" . "which" "namespaced") | fromJsonArray }}
{{- $wide := include "kv-operator.rules" (dict "root" . "which" "cluster") | fromJsonArray }}
{{- $own := include "kv-operator.rules" (dict "root" . "which" "own") | fromJsonArray }}
{{- $everywhere := empty .Values.watchNamespaces }}
{{- $global := list }}
{{- if .Values.rbac.clusterReads }}
{{- $global = $wide }}
{{- end }}
{{- if $everywhere }}
{{- $global = concat $namespaced $global }}
{{- end }}
{{- if $global }}
{{- /* The name includes the namespace, so that releases in different namespaces do not conflict. */}}
{{- $name := printf "%s-%s" (include "kv-operator.namespace" .) (include "kv-operator.fullname" .) }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}
  {{- include "kv-operator.labelsAndAnnotations" (dict "root" .) | nindent 2 }}
rules:
  {{- toYaml $global | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}
  {{- include "kv-operator.labelsAndAnnotations" (dict "root" .) | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $name }}
subjects:
  {{- include "kv-operator.subject" . | nindent 2 }}
{{- end }}
{{- range $space := .Values.watchNamespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "kv-operator.metadata" (dict "root" $ "suffix" "" "namespace" $space) | nindent 2 }}
rules:
  {{- toYaml $namespaced | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "kv-operator.metadata" (dict "root" $ "suffix" "" "namespace" $space) | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "kv-operator.fullname" $ | quote }}
subjects:
  {{- include "kv-operator.subject" $ | nindent 2 }}
{{- end }}
{{- if .Values.config.leaderElection }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "kv-operator.metadata" (dict "root" . "suffix" "-election") | nindent 2 }}
rules:
  {{- toYaml $own | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "kv-operator.metadata" (dict "root" . "suffix" "-election") | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "kv-operator.fullname" . }}-election
subjects:
  {{- include "kv-operator.subject" . | nindent 2 }}
{{- end }}
{{- end }}
