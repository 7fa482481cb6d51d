# CRDs, ServiceAccount and RBAC are managed outside the chart.
crds: { enabled: false }
rbac: { create: false, aggregate: false }
serviceAccount: { create: false, name: someone }
config: { leaderElection: false }
pdb: { enabled: false }
