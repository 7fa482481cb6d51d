{{- /* Pod and host names are derived from this name, so the CRD limits its length and characters. */ -}}
{{- define "kv-cluster.name" -}}
{{- $name := default .Release.Name .Values.fullnameOverride -}}
{{- if or (gt (len $name) 40) (not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" $name)) -}}
{{- fail (printf "%q is not a valid KvCluster name. It must have at most 40 lowercase letters, digits and hyphens, start with a letter and not end with a hyphen. Rename the release or set fullnameOverride." $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{- define "kv-cluster.metadata" -}}
name: {{ include "kv-cluster.name" .root | quote }}
namespace: {{ default .root.Release.Namespace .root.Values.namespaceOverride | quote }}
labels:
  app.kubernetes.io/name: {{ .root.Chart.Name }}
  app.kubernetes.io/instance: {{ .root.Release.Name | quote }}
  app.kubernetes.io/managed-by: {{ .root.Release.Service }}
  helm.sh/chart: {{ printf "%s-%s" .root.Chart.Name .root.Chart.Version | replace "+" "_" | trunc 63 | trimSuffix "-" }}
  {{- with merge (dict) (.labels | default dict) .root.Values.commonLabels }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- with merge (dict) (.annotations | default dict) .root.Values.commonAnnotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{- /*
The quota from quotaBySize, or nothing. A values file cannot set spec.storage.quota itself: that would lower the quota
of each cluster that combines the file with a larger size. An upgrade also respects changes made with kubectl.
*/ -}}
{{- define "kv-cluster.quota" -}}
{{- $storage := .Values.spec.storage | default dict -}}
{{- $quota := get (.Values.quotaBySize | default dict) (toString $storage.size) -}}
{{- if and $quota (not $storage.quota) -}}
{{- $live := dict -}}
{{- if .Release.IsUpgrade -}}
{{- $namespace := default .Release.Namespace .Values.namespaceOverride -}}
{{- $live = lookup "kvoperator.io/v1" "KvCluster" $namespace (include "kv-cluster.name" .) -}}
{{- end -}}
{{- if le (dig "status" "defaultQuota" 0 $live | int64) (trimSuffix "Mi" $quota | mul 1048576) -}}
{{- dig "spec" "storage" "quota" $quota $live -}}
{{- end -}}
{{- end -}}
{{- end -}}
