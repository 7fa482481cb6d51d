{{- /*
Puts back the defaults of each map that the user's values set to null, as happens when all its entries are commented
out. Helm removes such a map with its defaults, and with what an earlier values file has set. So a null is refused where
the defaults would give more rights, or pull from another registry. Every template file includes this first.
*/ -}}
{{- define "kv-operator.restoreDefaults" -}}
{{- include "kv-operator.restoreMaps" (dict "path" "" "values" .Values "defaults" (.Files.Get "files/defaults.yaml" | fromYaml)) -}}
{{- end -}}

{{- /*
The omitted maps go to Kubernetes as they are, and null is the only way to remove their defaults. The same holds for the
fields of a security context, but not for a whole one.
*/ -}}
{{- define "kv-operator.restoreMaps" -}}
{{- $values := .values -}}
{{- range $key, $default := omit .defaults "resources" "labels" "seccompProfile" "capabilities" -}}
  {{- $path := print $.path $key -}}
  {{- if kindIs "map" $default -}}
    {{- if kindIs "map" (get $values $key) -}}
      {{- include "kv-operator.restoreMaps" (dict "path" (print $path ".") "values" (get $values $key) "defaults" $default) -}}
    {{- else if has $path (list "image" "members" "rbac" "networkPolicy" "networkPolicy.egress") -}}
      {{- fail (printf "%s is null or has only comments, which would remove what an earlier values file has set there. Delete the line, or write {}." $path) -}}
    {{- else -}}
      {{- $_ := set $values $key $default -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- define "kv-operator.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 63 | trimSuffix "-" -}}
{{- end -}}

{{- define "kv-operator.fullname" -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride | trunc 50 | trimSuffix "-" -}}
{{- else -}}
{{- $name := include "kv-operator.name" . -}}
{{- if contains $name .Release.Name -}}
{{- .Release.Name | trunc 50 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name $name | trunc 50 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "kv-operator.namespace" -}}
{{- default .Release.Namespace .Values.namespaceOverride -}}
{{- end -}}

{{- /* Names are always quoted, because YAML would parse some valid Kubernetes names as numbers. */ -}}

{{- /* A Deployment's selector is immutable, so these labels must not include a version. */ -}}
{{- define "kv-operator.selectorLabels" -}}
app.kubernetes.io/name: {{ include "kv-operator.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "kv-operator.labels" -}}
{{ include "kv-operator.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | trimSuffix "-" }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{- /* Metadata of a namespaced object. Argument: (dict "root" $ "suffix" "-x" "labels" dict "annotations" dict). */ -}}
{{- define "kv-operator.metadata" -}}
name: {{ printf "%s%s" (include "kv-operator.fullname" .root) .suffix | quote }}
namespace: {{ .namespace | default (include "kv-operator.namespace" .root) | quote }}
{{ include "kv-operator.labelsAndAnnotations" . }}
{{- end -}}

{{- define "kv-operator.labelsAndAnnotations" -}}
labels:
  {{- include "kv-operator.labels" .root | nindent 2 }}
  {{- with .labels }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- with merge (dict) (.annotations | default dict) .root.Values.commonAnnotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{- define "kv-operator.serviceAccountName" -}}
{{- if .Values.serviceAccount.name -}}
{{- .Values.serviceAccount.name -}}
{{- else if .Values.serviceAccount.create -}}
{{- include "kv-operator.fullname" . -}}
{{- else -}}
default
{{- end -}}
{{- end -}}

{{- /* The default names stand for Docker Hub, where the project publishes nothing. A stranger could, so they are pulled only on request. */ -}}
{{- define "kv-operator.pullPolicy" -}}
{{- with .Values.image -}}
{{- .pullPolicy | default (ternary "Never" "IfNotPresent" (and (not .registry) (eq .repository "kvoperator/kv-operator"))) -}}
{{- end -}}
{{- end -}}

{{- define "kv-operator.membersAreLocal" -}}
{{- if and (has .Values.image.pullPolicy (list "" "Never")) (not .Values.members.registry) (eq .Values.members.repository "kvoperator/kv-node") }}true{{ end -}}
{{- end -}}

{{- /*
The value openshift is a switch, although null would remove the IDs too, because Helm before 3.20.1 and 4.1.3 loses a
null when it merges new values with the stored ones.
*/ -}}
{{- define "kv-operator.podSecurityContext" -}}
{{- if .Values.openshift -}}
{{- toYaml (omit (.Values.podSecurityContext | default dict) "runAsUser" "runAsGroup" "fsGroup") -}}
{{- else -}}
{{- toYaml .Values.podSecurityContext -}}
{{- end -}}
{{- end -}}

{{- define "kv-operator.image" -}}
{{- with .Values.image -}}
{{- with .registry }}{{ . }}/{{ end }}{{ .repository }}
{{- if .digest }}@{{ .digest }}{{ else }}:{{ .tag | default $.Chart.AppVersion }}{{ end -}}
{{- end -}}
{{- end -}}

{{- /*
Returns the rules in files/rules.yaml for one scope, as JSON: "namespaced" for the watched namespaces, "cluster" for
cluster-scoped resources, or "own" for the operator's own namespace.
*/ -}}
{{- define "kv-operator.rules" -}}
{{- $root := .root -}}
{{- $which := .which -}}
{{- $rules := list -}}
{{- range $rule := $root.Files.Get "files/rules.yaml" | fromYamlArray -}}
{{- $resources := list -}}
{{- range $resource := $rule.resources -}}
{{- $place := "namespaced" -}}
{{- if has $resource (list "nodes" "storageclasses" "persistentvolumes" "namespaces" "customresourcedefinitions") -}}
{{- $place = "cluster" -}}
{{- else if eq $resource "leases" -}}
{{- $place = "own" -}}
{{- end -}}
{{- if eq $place $which -}}
{{- $resources = append $resources $resource -}}
{{- end -}}
{{- end -}}
{{- if and $resources (or $root.Values.rbac.certManager (not (has "cert-manager.io" $rule.apiGroups))) -}}
{{- $rules = append $rules (dict "apiGroups" $rule.apiGroups "resources" $resources "verbs" $rule.verbs) -}}
{{- end -}}
{{- end -}}
{{- toJson $rules -}}
{{- end -}}

{{- define "kv-operator.subject" -}}
- kind: ServiceAccount
  name: {{ include "kv-operator.serviceAccountName" . | quote }}
  namespace: {{ include "kv-operator.namespace" . | quote }}
{{- end -}}
