{{- include "kv-operator.restoreDefaults" . -}}
{{- /* An installer without cluster-wide rights sets crds.enabled and rbac.clusterReads to false. */ -}}
{{- $isClusterWide := or .Values.crds.enabled (and .Values.rbac.create .Values.rbac.clusterReads) }}
{{- $isWanted := ne (toString .Values.deletionProtection) "false" }}
{{- if and $isWanted $isClusterWide (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
{{- $name := printf "%s-%s" (include "kv-operator.namespace" .) (include "kv-operator.fullname" .) }}
{{- /* The policies stay as long as the CRDs, because the clusters outlive the operator. */}}
{{- $annotations := ternary (dict "helm.sh/resource-policy" "keep") (dict) .Values.crds.keep }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-clusters
  {{- include "kv-operator.labelsAndAnnotations" (dict "root" . "annotations" $annotations) | nindent 2 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - { apiGroups: [kvoperator.io], apiVersions: ["*"], operations: [DELETE, UPDATE], resources: [kvclusters] }
  validations:
    - expression: >-
        request.operation != 'DELETE' || !oldObject.spec.?deletionProtection.orValue(false)
      messageExpression: >-
        'the KvCluster ' + oldObject.metadata.name + ' is protected. To delete it, first set spec.deletionProtection to false'
      reason: Forbidden
    # The operator sets this annotation in a dry run, to find out whether the policy is in force.
    - expression: >-
        request.operation != 'UPDATE' || !request.dryRun || !has(object.metadata.annotations) ||
        !('kvoperator.io/test-deletion-protection' in object.metadata.annotations)
      message: deletion protection is enforced
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-clusters
  {{- include "kv-operator.labelsAndAnnotations" (dict "root" . "annotations" $annotations) | nindent 2 }}
spec:
  policyName: {{ $name }}-clusters
  validationActions: [Deny]
---
# Deleting a namespace would delete the volumes, even though the KvCluster stays.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-namespaces
  {{- include "kv-operator.labelsAndAnnotations" (dict "root" . "annotations" $annotations) | nindent 2 }}
spec:
  # Otherwise no namespace could be deleted while the CRD is missing.
  failurePolicy: Ignore
  paramKind: { apiVersion: kvoperator.io/v1, kind: KvCluster }
  matchConstraints:
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [namespaces] }
  validations:
    - expression: >-
        params == null || params.metadata.namespace != oldObject.metadata.name ||
        !params.spec.?deletionProtection.orValue(false)
      messageExpression: >-
        'the namespace holds the protected KvCluster ' + params.metadata.name + '. First set its spec.deletionProtection to false'
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-namespaces
  {{- include "kv-operator.labelsAndAnnotations" (dict "root" . "annotations" $annotations) | nindent 2 }}
spec:
  policyName: {{ $name }}-namespaces
  paramRef: { selector: {}, parameterNotFoundAction: Allow }
  validationActions: [Deny]
{{- end }}
