{{- /* The spec of the KvCluster. Each of the included templates changes the copy in place, and prints nothing. */ -}}
{{- define "kv-cluster.spec" -}}
{{- include "kv-cluster.refuseNull" (dict "path" "spec" "value" .Values.spec) -}}
{{- $spec := deepCopy .Values.spec -}}
{{- include "kv-cluster.dropNulls" $spec -}}
{{- include "kv-cluster.adaptQuota" (dict "root" . "storage" ($spec.storage | default dict)) -}}
{{- include "kv-cluster.adaptMemoryRequest" ($spec.resources | default dict) -}}
{{- toYaml $spec -}}
{{- end -}}

{{- /*
A null removes what an earlier values file has set, and a map with only comments is null. That must not weaken the
backups, the security or the storage by accident. A destination's stores may be null, so that one can replace another.
*/ -}}
{{- define "kv-cluster.refuseNull" -}}
{{- if kindIs "invalid" .value -}}
  {{- fail (printf "%s is null or has only comments, which would remove what an earlier values file has set there. Delete the line, or write {}." .path) -}}
{{- else if kindIs "slice" .value -}}
  {{- range $index, $item := .value -}}
    {{- include "kv-cluster.refuseNull" (dict "path" (printf "%s[%d]" $.path $index) "value" $item) -}}
  {{- end -}}
{{- else if kindIs "map" .value -}}
  {{- $guarded := omit .value "s3" "gcs" "azure" "persistentVolumeClaim" "resources" -}}
  {{- if eq .path "spec" -}}
    {{- $guarded = pick .value "archive" "snapshots" "upgrade" "standby" "bootstrap" "auth" "tls" "networkPolicy" "compaction" -}}
    {{- $_ := set $guarded "storage" .value.storage -}}{{- /* Helm removes this key if it is null. */ -}}
  {{- end -}}
  {{- range $key, $value := $guarded -}}
    {{- include "kv-cluster.refuseNull" (dict "path" (printf "%s.%s" $.path $key) "value" $value) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- /*
Removes the fields that are null, at any depth. Helm itself removes a null only if the chart's own values.yaml has the
key, but most keys come from files such as values-production.yaml.
*/ -}}
{{- define "kv-cluster.dropNulls" -}}
{{- $parent := . -}}
{{- range $key, $value := $parent -}}
  {{- if or (kindIs "map" $value) (kindIs "slice" $value) -}}
    {{- include "kv-cluster.dropNulls" $value -}}
  {{- else if and (kindIs "invalid" $value) (kindIs "map" $parent) -}}
    {{- $_ := unset $parent $key -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- /*
The quota of a values file must not lower the quota of an existing cluster. So it is omitted beside a size of the user's
own, and an upgrade keeps a larger default quota, or a quota that was set with kubectl.

values-production.yaml gives its quota in quotaForSize. values-control-plane.yaml, and the production values of release
10.5.0, mark theirs in another way: they write 20Gi and 7.5Gi in unusual units. Any other quota is the user's own.
*/ -}}
{{- define "kv-cluster.adaptQuota" -}}
{{- $root := .root -}}
{{- $storage := .storage -}}
{{- $quotaInUnusualUnits := "7864320Ki" -}}
{{- $fileQuotas := dict -}}
{{- if eq (toString $storage.quota) $quotaInUnusualUnits -}}
  {{- $fileQuotas = dict "20480Mi" $quotaInUnusualUnits -}}
{{- else if not $storage.quota -}}
  {{- $fileQuotas = $root.Values.quotaForSize | default dict -}}
{{- end -}}
{{- if $fileQuotas -}}
  {{- $live := dict -}}
  {{- if $root.Release.IsUpgrade -}}
    {{- $namespace := default $root.Release.Namespace $root.Values.namespaceOverride -}}
    {{- $live = lookup "kvoperator.io/v1" "KvCluster" $namespace (include "kv-cluster.name" $root) -}}
  {{- end -}}
  {{- $liveQuota := dig "spec" "storage" "quota" "" $live -}}
  {{- $liveDefault := dig "status" "defaultQuota" 0 $live | float64 -}}
  {{- $fileQuota := get $fileQuotas (toString $storage.size) -}}

  {{- $_ := unset $storage "quota" -}}
  {{- if not (has $liveQuota (concat (list "" $quotaInUnusualUnits) (values $fileQuotas))) -}}
    {{- $_ := set $storage "quota" $liveQuota -}}
  {{- else if $fileQuota -}}
    {{- if le $liveDefault (include "kv-cluster.bytes" $fileQuota | float64) -}}
      {{- $_ := set $storage "quota" $fileQuota -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- /* Lowers the memory request of values-production.yaml to a limit of the user's own, which it must not exceed. */ -}}
{{- define "kv-cluster.adaptMemoryRequest" -}}
{{- $request := toString (.requests | default dict).memory -}}
{{- $limit := (.limits | default dict).memory -}}
{{- if and $limit (eq $request "10Gi") -}}
  {{- $limitBytes := include "kv-cluster.bytes" $limit | float64 -}}
  {{- $requestBytes := include "kv-cluster.bytes" $request | float64 -}}
  {{- if lt $limitBytes $requestBytes -}}{{- $_ := set .requests "memory" $limit -}}{{- end -}}
{{- end -}}
{{- end -}}

{{- /* Converts a Kubernetes quantity, such as 1.5Gi, 4G or 4e9, to a number. */ -}}
{{- define "kv-cluster.bytes" -}}
{{- $quantity := toString . -}}
{{- $unit := regexFind "[A-Za-z]*$" $quantity -}}
{{- $decimal := dict "" 1 "n" 1e-9 "u" 1e-6 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18 -}}
{{- $binary := dict "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 "Ei" 0x1p60 -}}
{{- mulf (trimSuffix $unit $quantity) (get (merge $decimal $binary) $unit) -}}
{{- end -}}
