# All of the extra* values.
nameOverride: kvo
commonLabels: { team: storage }
commonAnnotations: { example.org/contact: storage }
extraArgs: [--log-format=text]
extraEnv:
  - { name: DOTNET_gcServer, value: "0" }
  - { name: OTEL_EXPORTER_OTLP_ENDPOINT, value: "http://$(HOST_IP):4317" }
  - { name: OTEL_RESOURCE_ATTRIBUTES, value: "k8s.pod.name=$(POD_NAME),team=storage" }
extraVolumes: [{ name: more, emptyDir: {} }]
extraVolumeMounts: [{ name: more, mountPath: /more }]
podAnnotations: { a: b }
podLabels: { c: d }
deploymentAnnotations: { e: f }
serviceAccount: { annotations: { g: h } }
crds: { annotations: { i: j } }
affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchExpressions: [{ key: k, operator: Exists }] }] } } }
extraObjects:
  - apiVersion: v1
    kind: ConfigMap
    metadata: { name: "{{ .Release.Name }}-extra", namespace: "{{ .Release.Namespace }}" }
    data: { a: b }
