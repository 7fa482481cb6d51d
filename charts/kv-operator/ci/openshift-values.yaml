# OpenShift's restricted-v2 assigns the user and the groups, and rejects a pod that names others.
openshift: true
