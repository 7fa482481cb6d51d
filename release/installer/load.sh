# Loads the images into the nodes of kind or minikube, so that a cluster on a laptop needs no registry.

node_field() { # JSON-PATH
    kubectl_get nodes -o "jsonpath={.items[0]$1}" || fail "kubectl cannot list the nodes of your cluster."
}

# Sets $loader to kind or minikube, and $local_cluster to the name that this program has for the cluster. The nodes are
# asked, because a person can give a context of kubectl any name.
choose_loader() {
    local provider profile
    has kubectl || fail "install kubectl first."
    provider=$(node_field .spec.providerID)
    profile=$(node_field '.metadata.labels.minikube\.k8s\.io/name')
    if [ -n "$profile" ]; then
        loader=minikube local_cluster=$profile
    elif [[ $provider == kind://* ]]; then
        loader=kind local_cluster=$(cut -d / -f 4 <<< "$provider") # kind://PROVIDER/CLUSTER/NODE
    else
        fail "--load works only with kind and minikube, and kubectl's current cluster is neither." \
            "Choose another context, or give a registry instead of --load."
    fi
    has "$loader" || fail "the cluster $local_cluster was made by $loader, but $loader is not on the PATH."

    local_architecture=$(node_field .status.nodeInfo.architecture)
    contains "$local_architecture" "${architectures[@]}" ||
        fail "the nodes of $local_cluster are $local_architecture, but this release has images only for" \
            "${architectures[*]}. Build it again with 'release/build.sh --for-cluster'."
}

load_archive() { # FILE
    if [ "$loader" = kind ]; then
        kind load image-archive "$1" --name "$local_cluster"
    else
        minikube image load "$1" --profile "$local_cluster"
    fi
}

# The tag of the etcd version is left out, because it may belong to an earlier release that members still run.
load_images() {
    local image layout archive
    for image in "${images[@]}"; do
        echo "Loading $path/$image into the $loader cluster $local_cluster"
        layout=$(unpack_image "$folder" "$image")
        archive=$scratch/${image/:/-}.tar
        write_docker_archive "$layout" "$local_architecture" "$path/$image" > "$archive"
        load_archive "$archive" || fail "$loader could not load $image. Its output above has the cause."
        rm -r "$archive" "$layout"
    done
}
