{{- /* Both charts use these templates. charts/generate.sh copies them to the kv-cluster chart. */ -}}

{{- /*
Returns the alerts of one file as a JSON list, without the excluded ones, and with the user's labels and runbook links.
Argument: (dict "text" THE_FILE "options" THE_VALUES_OF_prometheusRule).
*/ -}}
{{- define "kv-operator.alerts" -}}
{{- $options := .options -}}
{{- $rules := list -}}
{{- range $rule := fromYamlArray .text -}}
  {{- if not (has $rule.alert ($options.exclude | default list)) -}}
    {{- if hasKey $options "runbookBaseUrl" -}}
      {{- $url := printf "%s/%s.md" (trimSuffix "/" $options.runbookBaseUrl) $rule.alert -}}
      {{- $_ := set $rule.annotations "runbook_url" $url -}}
    {{- end -}}
    {{- $_ := set $rule "labels" (merge (dict) ($options.alertLabels | default dict) $rule.labels) -}}
    {{- $rules = append $rules $rule -}}
  {{- end -}}
{{- end -}}
{{- toJson $rules -}}
{{- end -}}

{{- /*
Returns the notes on monitors and rules that Prometheus would ignore.
Argument: (dict "root" $ "templates" FILE_NAMES "check" BOOLEAN "checkValue" THE_NAME_OF_THAT_VALUE).

A lookup that the user's rights forbid fails the whole installation, and a template can neither catch that error nor ask
for its rights. So the chart looks for a Prometheus only on request. Otherwise it points out the most common mistake.
*/ -}}
{{- define "kv-operator.monitoringNotes" -}}
{{- $root := .root -}}
{{- $objects := list -}}
{{- range $file := .templates -}}
  {{- range $document := include (printf "%s/%s" $root.Template.BasePath $file) $root | splitList "\n---\n" -}}
    {{- with fromYaml $document -}}{{- $objects = append $objects . -}}{{- end -}}
  {{- end -}}
{{- end -}}

{{- $servers := list -}}
{{- if and $objects .check ($root.Capabilities.APIVersions.Has "monitoring.coreos.com/v1/Prometheus") -}}
  {{- $servers = (lookup "monitoring.coreos.com/v1" "Prometheus" "" "").items | default list -}}
{{- end -}}

{{- if $servers -}}
  {{- range $object := $objects -}}
    {{- include "kv-operator.unselectedWarning" (dict "object" $object "servers" $servers) -}}
  {{- end -}}
{{- else -}}
  {{- $unlabeled := list -}}
  {{- range $object := $objects -}}
    {{- if not (hasKey $object.metadata.labels "release") -}}
      {{- $unlabeled = append $unlabeled (printf "%s %s" $object.kind $object.metadata.name) -}}
    {{- end -}}
  {{- end -}}
  {{- if $unlabeled }}

NOTE: A default kube-prometheus-stack ignores these objects, because they lack the label "release" with the name of its Helm release: {{ join ", " $unlabeled }}. See docs/operate/monitoring.md.
    {{- if not .check }} To let Helm check your Prometheus, set {{ .checkValue }} to true.{{ end -}}
  {{- end -}}
  {{- if and $objects .check }}

NOTE: Helm found no Prometheus object, so it could not check that the monitors and rules are selected.
  {{- end -}}
{{- end -}}
{{- end -}}

{{- /* Returns a warning if no Prometheus selects the object. Argument: (dict "object" OBJECT "servers" LIST). */ -}}
{{- define "kv-operator.unselectedWarning" -}}
{{- $object := .object -}}
{{- $reasons := list -}}
{{- range $server := .servers -}}
  {{- with include "kv-operator.whyUnselected" (dict "object" $object "server" $server) -}}
    {{- $reasons = append $reasons (printf "Prometheus %s/%s %s." $server.metadata.namespace $server.metadata.name .) -}}
  {{- end -}}
{{- end -}}
{{- if eq (len $reasons) (len .servers) }}

WARNING: No Prometheus selects the {{ $object.kind }} {{ $object.metadata.name }}, so it has no effect. See docs/operate/monitoring.md.
  {{- range $reasons }}
  {{ . }}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- /*
Returns why one Prometheus ignores the object, or nothing if it selects the object. In the Prometheus Operator, an empty
selector matches everything. An unset selector matches no object, and an unset namespace selector matches only the
namespace of the Prometheus. Argument: (dict "object" OBJECT "server" PROMETHEUS).
*/ -}}
{{- define "kv-operator.whyUnselected" -}}
{{- $prefix := get (dict "PodMonitor" "podMonitor" "ServiceMonitor" "serviceMonitor" "PrometheusRule" "rule") .object.kind -}}
{{- $selector := get (.server.spec | default dict) (print $prefix "Selector") -}}
{{- $namespaceSelector := get (.server.spec | default dict) (print $prefix "NamespaceSelector") -}}
{{- $namespace := .object.metadata.namespace -}}
{{- if not (kindIs "map" $selector) -}}
  has no {{ $prefix }}Selector
{{- else if not (include "kv-operator.selects" (dict "selector" $selector "labels" .object.metadata.labels)) -}}
  needs labels that match its {{ $prefix }}Selector {{ toJson $selector }}
{{- else if not (kindIs "map" $namespaceSelector) -}}
  {{- if ne $namespace .server.metadata.namespace -}}
    looks only in its own namespace, because it has no {{ $prefix }}NamespaceSelector
  {{- end -}}
{{- else if $namespaceSelector -}}
  {{- /* With --create-namespace, the namespace does not exist yet. */ -}}
  {{- $labelsOfNew := dict "kubernetes.io/metadata.name" $namespace "name" $namespace -}}
  {{- $labels := dig "metadata" "labels" $labelsOfNew (lookup "v1" "Namespace" "" $namespace) -}}
  {{- if not (include "kv-operator.selects" (dict "selector" $namespaceSelector "labels" $labels)) -}}
    needs labels on the namespace {{ $namespace }} that match its {{ $prefix }}NamespaceSelector {{ toJson $namespaceSelector }}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- /* Returns "true" if a Kubernetes label selector matches. Argument: (dict "selector" SELECTOR "labels" LABELS). */ -}}
{{- define "kv-operator.selects" -}}
{{- $labels := .labels -}}
{{- $requirements := .selector.matchExpressions | default list -}}
{{- range $key, $value := .selector.matchLabels -}}
  {{- $requirements = append $requirements (dict "key" $key "operator" "In" "values" (list $value)) -}}
{{- end -}}
{{- $matches := true -}}
{{- range $requirement := $requirements -}}
  {{- $exists := hasKey $labels $requirement.key -}}
  {{- $isListed := and $exists (has (get $labels $requirement.key) ($requirement.values | default list)) -}}
  {{- $outcomes := dict "In" $isListed "NotIn" (not $isListed) "Exists" $exists "DoesNotExist" (not $exists) -}}
  {{- $matches = and $matches (get $outcomes $requirement.operator) -}}
{{- end -}}
{{- if $matches -}}true{{- end -}}
{{- end -}}
