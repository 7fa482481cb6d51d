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
The spec. The quota of the values files must not lower that of an existing cluster. So it is omitted beside a size of
the user's own, and an upgrade respects changes made with kubectl. Unusual units tell the files' amounts from a user's.
*/ -}}
{{- define "kv-cluster.spec" -}}
{{- $spec := deepCopy .Values.spec -}}
{{- $storage := $spec.storage | default dict -}}
{{- if eq (toString $storage.quota) "7864320Ki" -}}
  {{- $live := dict -}}
  {{- if .Release.IsUpgrade -}}
    {{- $namespace := default .Release.Namespace .Values.namespaceOverride -}}
    {{- $live = lookup "kvoperator.io/v1" "KvCluster" $namespace (include "kv-cluster.name" .) -}}
  {{- end -}}
  {{- $hasOwnSize := ne (toString $storage.size) "20480Mi" -}}
  {{- $hasLargerDefault := gt (dig "status" "defaultQuota" 0 $live | int64) (mul 7864320 1024) -}}
  {{- $liveQuota := dig "spec" "storage" "quota" $storage.quota $live -}}
  {{- if ne $liveQuota $storage.quota -}}
    {{- $_ := set $storage "quota" $liveQuota -}}
  {{- else if or $hasOwnSize $hasLargerDefault -}}
    {{- $_ := unset $storage "quota" -}}
  {{- end -}}
{{- end -}}
{{- toYaml $spec -}}
{{- end -}}
