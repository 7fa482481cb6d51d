{{- /* The spec of the KvCluster. Each of the included templates changes the copy in place, and prints nothing. */ -}}
{{- define "kv-cluster.spec" -}}
{{- $spec := deepCopy .Values.spec -}}
{{- include "kv-cluster.dropNullStores" $spec -}}
{{- include "kv-cluster.adaptQuota" (dict "root" . "storage" ($spec.storage | default dict)) -}}
{{- if .Values.adaptSizes -}}
  {{- include "kv-cluster.adaptMemoryRequest" ($spec.resources | default dict) -}}
{{- end -}}
{{- toYaml $spec -}}
{{- end -}}

{{- /*
Removes the stores of destinations that are null, and the null fields of the other stores. Helm itself removes a null
only if the chart's own values.yaml has the key, but these keys come from files such as values-production.yaml.
*/ -}}
{{- define "kv-cluster.dropNullStores" -}}
{{- $parent := . -}}
{{- range $key, $value := $parent -}}
  {{- if has $key (list "s3" "gcs" "azure" "persistentVolumeClaim") -}}
    {{- if kindIs "invalid" $value -}}
      {{- $_ := unset $parent $key -}}
    {{- else if kindIs "map" $value -}}
      {{- range $name, $field := $value -}}
        {{- if kindIs "invalid" $field -}}{{- $_ := unset $value $name -}}{{- end -}}
      {{- end -}}
    {{- end -}}
  {{- else if kindIs "map" $value -}}
    {{- include "kv-cluster.dropNullStores" $value -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- /*
The quota of a values file must not lower the quota of an existing cluster. So it is omitted beside a size of the user's
own, and an upgrade keeps a larger default quota, or a quota that was set with kubectl.

A file marks its quota in one of two ways. values-production.yaml sets adaptSizes. values-control-plane.yaml, and the
production values of release 10.5.0, write the same amounts in unusual units. Any other quota is the user's own.
*/ -}}
{{- define "kv-cluster.adaptQuota" -}}
{{- $root := .root -}}
{{- $storage := .storage -}}
{{- $quotaInUnusualUnits := "7864320Ki" -}}
{{- $quota := toString $storage.quota -}}
{{- $isMarkedByUnits := eq $quota $quotaInUnusualUnits -}}
{{- $isMarkedByValue := and $root.Values.adaptSizes (eq $quota "7.5Gi") -}}
{{- if or $isMarkedByUnits $isMarkedByValue -}}
  {{- $live := dict -}}
  {{- if $root.Release.IsUpgrade -}}
    {{- $namespace := default $root.Release.Namespace $root.Values.namespaceOverride -}}
    {{- $live = lookup "kvoperator.io/v1" "KvCluster" $namespace (include "kv-cluster.name" $root) -}}
  {{- end -}}
  {{- $liveSize := dig "spec" "storage" "size" "" $live -}}
  {{- $liveQuota := dig "spec" "storage" "quota" "" $live -}}

  {{- $hasOtherLiveQuota := not (has $liveQuota (list "" $quota $quotaInUnusualUnits)) -}}
  {{- $isAlreadyLive := and $isMarkedByValue (eq $liveQuota $quota) (eq $liveSize (toString $storage.size)) -}}
  {{- $hasOwnSize := ne (toString $storage.size) (ternary "20480Mi" "20Gi" $isMarkedByUnits) -}}
  {{- $hasLargerDefault := gt (dig "status" "defaultQuota" 0 $live | int64) (mul 7864320 1024) -}}
  {{- if or $hasOtherLiveQuota $isAlreadyLive -}}
    {{- $_ := set $storage "quota" $liveQuota -}}
  {{- else if or $hasOwnSize $hasLargerDefault -}}
    {{- $_ := unset $storage "quota" -}}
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
