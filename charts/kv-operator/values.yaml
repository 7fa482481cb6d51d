# Default values for the kv-operator chart. Helm validates them against values.schema.json. README.md lists them.

# -- Replaces the chart name in object names.
nameOverride: ""
# -- Base name of all objects. By default it is built from the release name and the chart name.
fullnameOverride: ""
# -- Namespace of all objects. Defaults to the release namespace.
namespaceOverride: ""
# -- Labels added to all objects.
commonLabels: {}
# -- Annotations added to all objects.
commonAnnotations: {}

image:
  # -- Registry of the operator image, with an optional port and path. If empty, the image must be on the nodes.
  registry: ""
  # -- Repository of the operator image, without registry or tag.
  repository: kvoperator/kv-operator
  # -- Tag of the operator image. Defaults to the chart's appVersion.
  tag: ""
  # -- Digest of the operator image (sha256:...). If set, the tag is ignored.
  digest: ""
  # -- Pull policy for the operator image. If empty, it is IfNotPresent, but the default names without a registry are
  # never pulled, for the operator or for members: they are not published on Docker Hub.
  pullPolicy: ""

# -- Secrets used to pull the operator image, as a list of { name: ... }.
imagePullSecrets: []

# -- Number of operator pods. One is the leader, and the others stand by. Without leader election, at most one runs.
replicaCount: 2

# -- Namespaces in which the operator manages clusters. Empty means all namespaces. If set, the operator gets a Role in
# each listed namespace instead of access to all namespaces. Setting it is recommended.
watchNamespaces: []

crds:
  # -- Install and upgrade the CRDs (KvCluster, KvSnapshot, KvRestore and KvUser) with the release.
  enabled: true
  # -- Keep the CRDs and the policies of deletionProtection when the release is uninstalled. Deleting the CRDs
  # deletes every KvCluster.
  keep: true
  # -- Annotations added to the CRDs.
  annotations: {}

# -- Install the admission policies that enforce spec.deletionProtection. They need Kubernetes 1.30 or later, and are
# left out of a release that has neither CRDs nor the role for rbac.clusterReads.
deletionProtection: true

rbac:
  # -- Create the roles and role bindings that the operator needs.
  create: true
  # -- Add permissions for the operator's resources to the built-in view, edit and admin ClusterRoles.
  aggregate: true
  # -- Allow the operator to read Nodes, PersistentVolumes, StorageClasses, Namespaces and CRDs. Without this, it
  # needs finalizers and cannot look up zones, expand volumes, or replace a member whose local volume was lost
  # with its node.
  clusterReads: true
  # -- Allow the operator to manage cert-manager Certificates. Needed for clusters that use the CertManager issuer.
  certManager: true

serviceAccount:
  # -- Create a ServiceAccount for the operator.
  create: true
  # -- Name of the ServiceAccount. Defaults to the base name of the other objects, or to "default" if create is false.
  name: ""
  # -- Annotations added to the ServiceAccount.
  annotations: {}

members:
  # -- Registry of the kv-node image, with an optional port and path. If empty, the image must be on the nodes.
  registry: ""
  # -- Repository of the kv-node image, without registry or tag. Each cluster's version is used as the tag.
  repository: kvoperator/kv-node
  # -- Pull secrets for members, Jobs and archivers, as a list of { name: ... }. Each must exist in the cluster's namespace.
  imagePullSecrets: []
  # -- Version of kv-node for new clusters that do not set one. Defaults to the chart's appVersion.
  defaultVersion: ""
  # -- Address that members listen on. The default includes IPv6. Use "$(POD_IP)" to listen only on the pod IP;
  # kubectl port-forward then cannot reach the members. Changing this value restarts the members one at a time.
  listenAddress: 0.0.0.0

config:
  # -- DNS domain of the Kubernetes cluster, used as the suffix of Service host names.
  clusterDomain: cluster.local
  # -- CIDR ranges in which the operator may connect to an etcd cluster to adopt it. An empty list allows only the KvCluster's own namespace, and [none] allows nothing.
  adoptionRanges: []
  # -- Let a KvCluster ask for privileged containers, host paths, host ports and the like. Any user who may create a KvCluster can then become root on a node.
  allowHostAccess: false
  # -- Maximum number of clusters that are reconciled concurrently.
  workers: 32
  client:
    # -- Rate limit for Kubernetes API requests, per second.
    qps: 50
    # -- Number of Kubernetes API requests allowed in a burst before the rate limit applies.
    burst: 100
  # -- Use leader election so that only one operator pod is active. Required for more than one replica and for rolling
  # updates of the operator.
  leaderElection: true
  # -- Log format: json or text.
  logFormat: json
  # -- Seconds to wait for an updated member to become healthy before the rolling update is reported as stalled.
  rollDeadlineSeconds: 600
  # -- Seconds to wait between the steps of a CA rotation.
  trustSettlingSeconds: 300
  # -- Address that the operator listens on. The default includes IPv6. Use "$(POD_IP)" for the pod IP only.
  listenAddress: 0.0.0.0
  # -- Port for /healthz and /readyz.
  healthPort: 8081
  # -- Port for /metrics and the status page.
  metricsPort: 8080
  # -- Serve a status page for all clusters at / on the metrics port. It answers only through kubectl port-forward.
  statusPage: true

# -- Extra command-line flags for kv-operator.
extraArgs: []
# -- Extra environment variables for the operator container. Set OTEL_* variables here to export metrics and traces with
# OpenTelemetry.
extraEnv: []
# -- Extra volumes for the operator pod.
extraVolumes: []
# -- Extra volume mounts for the operator container.
extraVolumeMounts: []
# -- Extra Kubernetes objects to install with the release. Strings are rendered as Helm templates.
extraObjects: []

# -- CPU and memory requests and limits of the operator. There is no CPU limit, because throttling would delay repairs.
resources:
  requests: { cpu: 50m, memory: 128Mi }
  limits: { memory: 256Mi }

# -- Leave runAsUser, runAsGroup and fsGroup out of podSecurityContext, because OpenShift assigns these IDs itself.
openshift: false

# -- Security context of the operator pod. The default meets the restricted Pod Security Standard.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  seccompProfile: { type: RuntimeDefault }

# -- Security context of the operator container. The default meets the restricted Pod Security Standard.
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }

# -- Annotations added to the operator pod.
podAnnotations: {}
# -- Labels added to the operator pod.
podLabels: {}
# -- Annotations added to the Deployment.
deploymentAnnotations: {}
# -- Node selector of the operator pod.
nodeSelector: {}
# -- Tolerations of the operator pod. Unless they say otherwise, it leaves a failed node after 30 seconds.
tolerations: []
# -- Affinity of the operator pod. If empty, replicas prefer to run on different nodes and zones.
affinity: {}
# -- Topology spread constraints of the operator pod.
topologySpreadConstraints: []
# -- PriorityClass of the operator pod.
priorityClassName: ""
# -- Seconds to wait for the operator to shut down before it is killed.
terminationGracePeriodSeconds: 10
# -- Number of old ReplicaSets kept for rollbacks.
revisionHistoryLimit: 3

pdb:
  # -- Create a PodDisruptionBudget for the operator pods.
  enabled: true
  # -- Maximum number of operator pods that can be evicted at once.
  maxUnavailable: 1

networkPolicy:
  # -- Create a NetworkPolicy that allows ingress only to the operator's health and metrics ports.
  enabled: false
  # -- Sources allowed to reach the metrics port, as a list of NetworkPolicy peers. Empty allows all sources.
  metricsFrom: []
  egress:
    # -- Restrict the operator's egress to DNS, cluster members and the Kubernetes API server.
    enabled: false
    # -- CIDRs of the Kubernetes API server. If empty, any address is allowed on apiServerPorts.
    apiServerCIDRs: []
    # -- Ports of the Kubernetes API server.
    apiServerPorts: [443, 6443]
  # -- Extra ingress rules.
  extraIngress: []
  # -- Extra egress rules, for example to reach an etcd cluster that is being adopted.
  extraEgress: []

metrics:
  # -- Let Helm check that a Prometheus selects the monitors and the rules, and warn in the notes if none does.
  # Helm then fails unless you may list Prometheus objects in all namespaces, and get this release's Namespace.
  checkPrometheus: false
  podMonitor:
    # -- Create a PodMonitor that scrapes the operator. Requires the Prometheus Operator.
    enabled: false
    # -- Labels added to the PodMonitor, to match your Prometheus's podMonitorSelector.
    labels: {}
    # -- Scrape interval.
    interval: 30s
    # -- Relabeling rules applied to targets before scraping.
    relabelings: []
    # -- Relabeling rules applied to scraped metrics.
    metricRelabelings: []
  serviceMonitor:
    # -- Create a ServiceMonitor that scrapes the operator. Use this if your Prometheus does not select PodMonitors.
    enabled: false
    # -- Labels added to the ServiceMonitor, to match your Prometheus's serviceMonitorSelector.
    labels: {}
    # -- Scrape interval.
    interval: 30s
  members:
    # -- Create a PodMonitor that scrapes the members of all clusters.
    enabled: false
    # -- Labels added to the PodMonitor, to match your Prometheus's podMonitorSelector.
    labels: {}
    # -- Scrape interval.
    interval: 15s
    # -- Relabeling rules applied to scraped metrics.
    metricRelabelings: []
  prometheusRule:
    # -- Create a PrometheusRule with the chart's alerts.
    enabled: false
    # -- Labels added to the PrometheusRule, to match your Prometheus's ruleSelector.
    labels: {}
    # -- Labels added to every alert.
    alertLabels: {}
    # -- Names of alerts to disable.
    exclude: []
    # -- Base URL of the runbooks. Each alert links to ALERT_NAME.md under this URL.
    runbookBaseUrl: https://github.com/kvoperator/kvoperator/blob/main/charts/kv-operator/runbooks

dashboards:
  # -- Create ConfigMaps that contain the Grafana dashboards.
  enabled: false
  # -- Namespace of the dashboard ConfigMaps. Defaults to the release namespace.
  namespace: ""
  # -- Labels that Grafana's sidecar uses to discover the ConfigMaps.
  labels: { grafana_dashboard: "1" }
  # -- Annotations added to the ConfigMaps, such as grafana_folder.
  annotations: {}
