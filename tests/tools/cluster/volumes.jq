# Turns a watch event of a claim or a volume into a call of a function in volumes.sh.

def provisioner: "test.kvoperator.io/folder";
def capacity: {capacity: {storage: .spec.resources.requests.storage}};
def name: "pvc-\(.metadata.uid)";

# Like a CSI driver, the provisioner has a topology label of its own.
def nodes:
    .metadata.annotations["volume.kubernetes.io/selected-node"]
    | if . then {key: "test.kvoperator.io/disk", values: [.]} else {key: "kubernetes.io/os", values: ["linux"]} end
    | {required: {nodeSelectorTerms: [{matchExpressions: [. + {operator: "In"}]}]}};

# The kubelet applies a pod's fsGroup to a local volume, but not to a hostPath.
def source:
    {path: "\($folder)/\(name)"} as $path
    | if .spec.storageClassName == "root-only" then {hostPath: $path} else {local: $path, nodeAffinity: nodes} end;

def volume: {
    metadata: {name: name, annotations: {"pv.kubernetes.io/provisioned-by": provisioner}},
    spec: (capacity + source + (.spec | {accessModes, storageClassName})
        + {claimRef: (.metadata | {namespace, name, uid}), persistentVolumeReclaimPolicy: "Delete"})
};

.object | select(.metadata.deletionTimestamp == null)
| select(.metadata.annotations
    | (.["volume.kubernetes.io/storage-provisioner"] // .["pv.kubernetes.io/provisioned-by"]) == provisioner)
| if .kind == "PersistentVolume" then
    select(.status.phase == "Released" and .spec.persistentVolumeReclaimPolicy == "Delete")
    | "delete_volume \(.metadata.name)"
elif .spec.volumeName == null then
    "create_volume \(name) \(volume)"
else
    select(.status.phase == "Bound" and .status.capacity != capacity.capacity)
    | "grow_volume \(.spec.volumeName) \(.metadata.namespace) \(.metadata.name) \(capacity)"
end
