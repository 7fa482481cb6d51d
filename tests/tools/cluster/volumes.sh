# The provisioner of the classes in config/storage-classes.yaml. A volume is a folder; its size is not enforced.

start_provisioner() {
    kubectl create -f "$tools/cluster/config/storage-classes.yaml" > /dev/null
    daemon provisioner "${call[@]}" reconcile persistentvolumeclaims
    daemon provisioner "${call[@]}" reconcile persistentvolumes
}

# Each watch begins with all existing objects, so an action that failed is retried with the next one.
reconcile() { # RESOURCE
    local action
    while sleep 0.2; do
        api GET "/api/v1/$1?watch=true&timeoutSeconds=20" |
            jq --unbuffered --raw-output --arg folder "$dir/volumes" --from-file "$tools/cluster/volumes.jq" |
            while read -ra action; do "${action[@]}" > /dev/null; done || true
    done
}

create_volume() { # NAME JSON
    mkdir -p -m 755 "$dir/volumes/$1" && api POST /api/v1/persistentvolumes "$2"
}

grow_volume() { # NAME NAMESPACE CLAIM CAPACITY-JSON
    api PATCH "/api/v1/persistentvolumes/$1" "{\"spec\": $4}" &&
        api PATCH "/api/v1/namespaces/$2/persistentvolumeclaims/$3/status" "{\"status\": $4}"
}

delete_volume() { # NAME
    rm -rf "$dir/volumes/${1:?}" && api DELETE "/api/v1/persistentvolumes/$1"
}
