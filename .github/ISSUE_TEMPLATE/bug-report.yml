name: Bug report
description: Report that kv-node, the operator, the plugin, a chart or the manual is wrong.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >
        **Do not report a vulnerability here**, because issues are public.
        [SECURITY.md](../blob/main/SECURITY.md) says how to report one privately.
        If a cluster is down now, start with [Troubleshooting](../blob/main/docs/troubleshooting.md).
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
      description: Quote the exact error message. If etcd behaves differently, name its version and say what it does.
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: Steps to reproduce
      description: Include your manifest, chart values or flags. Remove passwords and keys first.
    validations:
      required: true
  - type: input
    id: release
    attributes:
      label: Release
      description: >
        Give the product's own release number, which `kubectl kv --version` prints for the plugin, and not the etcd
        version that a member reports. If the operator and the members run other releases, name those too.
    validations:
      required: true
  - type: input
    id: platform
    attributes:
      label: Platform
      description: >
        Name your Kubernetes distribution and its version, the kind of storage, and the CPU architecture.
        Without Kubernetes, name the operating system.
      placeholder: EKS 1.33, gp3 volumes, amd64
    validations:
      required: true
  - type: textarea
    id: report
    attributes:
      label: The plugin's report
      description: >
        Run `kubectl kv report NAME -n NAMESPACE --output report.zip`, and drag the file into this field.
        The report has the cluster's objects, logs and metrics. It contains no Secrets and none of your stored keys,
        but it does contain names and addresses, so look through it first. Without Kubernetes, attach the members' logs.
