apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: "unix://@DIR@/nodes/@NODE@/containerd.sock"
tlsCertFile: "@DIR@/pki/kubelet-@NODE@.crt"
tlsPrivateKeyFile: "@DIR@/pki/kubelet-@NODE@.key"
authentication: { x509: { clientCAFile: "@DIR@/pki/ca.crt" } }
clusterDomain: cluster.local
clusterDNS: ["@GATEWAY@"]
resolvConf: ""
staticPodPath: "@DIR@/nodes/@NODE@/manifests"
volumePluginDir: /var/lib/kubelet/volume-plugins

# The node shares its machine, and cannot pull an image again after deleting it.
failSwapOn: false
evictionHard: { memory.available: 100Mi }
imageGCHighThresholdPercent: 100

# Shorter than the defaults, so that tests do not wait minutes for a restart, a changed Secret or a lost node.
featureGates: { KubeletCrashLoopBackOffMax: true }
crashLoopBackOff: { maxContainerRestartPeriod: 3s }
syncFrequency: 3s
nodeLeaseDurationSeconds: 20
