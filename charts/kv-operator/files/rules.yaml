# The operator's RBAC rules. The templates split them into Roles and ClusterRoles, and the tests run it with them.
# The operator writes with patch. Earlier versions use update, and still run with these rules during an upgrade.
# OpenShift requires the verb delete to give a restored Secret, Service or Certificate its owner.
- { apiGroups: [kvoperator.io], resources: [kvclusters], verbs: [get, list, watch, create, update, patch] }
- { apiGroups: [kvoperator.io], resources: [kvclusters/status], verbs: [update, patch] }
- { apiGroups: [kvoperator.io], resources: [kvclusters/finalizers], verbs: [update] }
- { apiGroups: [kvoperator.io], resources: [kvsnapshots], verbs: [get, list, watch, create, update, patch, delete] }
- { apiGroups: [kvoperator.io], resources: [kvsnapshots/status], verbs: [update, patch] }
- { apiGroups: [kvoperator.io], resources: [kvsnapshots/finalizers], verbs: [update] }
- { apiGroups: [kvoperator.io], resources: [kvusers], verbs: [list, watch, patch] }
- { apiGroups: [kvoperator.io], resources: [kvusers/status], verbs: [patch] }
- { apiGroups: [kvoperator.io], resources: [kvusers/finalizers], verbs: [update] }
- { apiGroups: [kvoperator.io], resources: [kvrestores], verbs: [list, watch, create, patch, delete] }
- { apiGroups: [kvoperator.io], resources: [kvrestores/status], verbs: [patch] }
- { apiGroups: [kvoperator.io], resources: [kvrestores/finalizers], verbs: [update] }
- { apiGroups: [batch], resources: [jobs], verbs: [get, list, watch, create, delete] }
- { apiGroups: [""], resources: [pods, persistentvolumeclaims], verbs: [get, list, watch, create, update, patch, delete] }
- { apiGroups: [""], resources: [secrets], verbs: [get, create, update, patch, delete] }
- { apiGroups: [""], resources: [services], verbs: [get, list, watch, create, patch, delete] }
- { apiGroups: [""], resources: [nodes], verbs: [get, list] }
- { apiGroups: [""], resources: [persistentvolumes], verbs: [get] }
- { apiGroups: [""], resources: [events, resourcequotas], verbs: [list] }
- { apiGroups: [events.k8s.io], resources: [events], verbs: [create, patch] }
- { apiGroups: [cert-manager.io], resources: [certificates], verbs: [get, create, patch, delete] }
- { apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get, list, watch, create, patch, delete] }
- { apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [get, create, patch, delete] }
- { apiGroups: [storage.k8s.io], resources: [storageclasses], verbs: [get, list] }
- { apiGroups: [""], resources: [namespaces], verbs: [get] }
- { apiGroups: [apiextensions.k8s.io], resources: [customresourcedefinitions], verbs: [get] }
- { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update, patch] }
