{{- include "kv-operator.restoreDefaults" . -}}
{{- if .Values.rbac.aggregate }}
{{- $name := printf "%s-%s" (include "kv-operator.namespace" .) (include "kv-operator.fullname" .) }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-view
  {{- include "kv-operator.labelsAndAnnotations" (dict "root" . "labels" (dict
    "rbac.authorization.k8s.io/aggregate-to-view" "true"
    "rbac.authorization.k8s.io/aggregate-to-edit" "true"
    "rbac.authorization.k8s.io/aggregate-to-admin" "true")) | nindent 2 }}
rules:
  - apiGroups: [kvoperator.io]
    resources: ["*"]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-edit
  {{- include "kv-operator.labelsAndAnnotations" (dict "root" . "labels" (dict
    "rbac.authorization.k8s.io/aggregate-to-edit" "true"
    "rbac.authorization.k8s.io/aggregate-to-admin" "true")) | nindent 2 }}
rules:
  - apiGroups: [kvoperator.io]
    resources: [kvclusters, kvclusters/scale, kvsnapshots, kvusers, kvrestores]
    verbs: [create, update, patch, delete, deletecollection]
{{- end }}
