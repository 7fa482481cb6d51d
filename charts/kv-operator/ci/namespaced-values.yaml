# Watches only some namespaces, with no permissions in the others.
watchNamespaces: [team-a, team-b]
rbac: { clusterReads: false, aggregate: false, certManager: false }
