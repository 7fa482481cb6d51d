# Fills the namespace "shop" for the tests of an undo.
image=localhost/kvoperator/kv-node:3.7.1
k() { kubectl --namespace shop "$@"; }
adopt() { # OBJECT OWNER
    local patch='{metadata: {ownerReferences: [{apiVersion, kind} + (.metadata | {name, uid})]}}'
    k patch "$1" --type=merge --patch "$(k get "$2" -o json | jq -c "$patch")"
}

kubectl create namespace shop
kubectl apply -f - <<END
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: tills.shop.example }
spec:
  group: shop.example
  scope: Namespaced
  names: { plural: tills, kind: Till }
  versions: [{ name: v1, served: true, storage: true, schema: { openAPIV3Schema: { type: object } } }]
END
kubectl wait --for=condition=Established crd/tills.shop.example
k wait --for=create serviceaccount/default

# More objects than one transaction holds. The two that the Till adopts are older than all of them.
k create secret generic till --from-literal=code=1234
k create configmap prices --from-literal=apple=3
for n in $(seq 150); do
    printf -- '---\napiVersion: v1\nkind: Secret\nmetadata: { name: s%s }\n' "$n"
done | k create -f - > /dev/null
k create deployment web --image=$image
k create service nodeport web --tcp=80
k create job done --image=$image -- /app/kv-node version
k create job endless --image=localhost/none
k create cronjob yearly --image=localhost/none --schedule='0 0 29 2 *'
k run bare --image=localhost/none
k apply -f - <<END
apiVersion: shop.example/v1
kind: Till
metadata: { name: main }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db }
spec:
  replicas: 2
  podManagementPolicy: Parallel
  persistentVolumeClaimRetentionPolicy: { whenDeleted: Delete }
  selector: { matchLabels: { app: db } }
  template:
    metadata: { labels: { app: db } }
    spec:
      securityContext: { fsGroup: 65532 }
      containers: [{ name: db, image: $image, volumeMounts: [{ name: data, mountPath: /var/lib/kv }] }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
END
adopt secret/till till/main
adopt configmap/prices till/main

mkdir -p "$HOME/chart/templates"
printf 'apiVersion: v2\nname: menu\nversion: 1.0.0\n' > "$HOME/chart/Chart.yaml"
k create configmap menu --dry-run=client -o yaml > "$HOME/chart/templates/menu.yaml"
helm install --namespace shop menu "$HOME/chart"

# This object must stay deleted.
kubectl create --namespace default configmap shop
