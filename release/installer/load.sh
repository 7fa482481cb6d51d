# Loads the images into the nodes of kind or minikube, so that a cluster on a laptop needs no registry.

node_field() { # JSON-PATH
    kubectl_get nodes -o "jsonpath={.items[0]$1}" || fail "kubectl cannot list the nodes of your cluster."
}

# Docker Desktop makes its cluster with kubeadm, or with a kind of its own that is not on the PATH. A user who has
# installed kind may have named a cluster "desktop" too, so kind is left to try.
is_docker_desktop() { # PROVIDER-ID
    if [[ $1 == kind://docker/desktop/* ]]; then
        ! has kind
    else
        [ "$(node_field .metadata.name)" = docker-desktop ]
    fi
}

# Sets $loader to kind or minikube, and $local_cluster to the name that this program has for the cluster. The nodes are
# asked, because a person can give a context of kubectl any name.
choose_loader() {
    local provider profile
    local other_ways="Give a registry instead of --load, or switch to a cluster of kind or minikube."
    has kubectl || fail "install kubectl first."
    provider=$(node_field .spec.providerID)
    profile=$(node_field '.metadata.labels.minikube\.k8s\.io/name')
    if [ -n "$profile" ]; then
        loader=minikube local_cluster=$profile
    elif is_docker_desktop "$provider"; then
        fail "--load works only with kind and minikube, and kubectl's current cluster is the one of Docker Desktop." \
            "$other_ways"
    elif [[ $provider == kind://* ]]; then
        loader=kind local_cluster=$(cut -d / -f 4 <<< "$provider") # kind://PROVIDER/CLUSTER/NODE
    else
        fail "--load works only with kind and minikube, and kubectl's current cluster is neither. $other_ways"
    fi
    has "$loader" || fail "the cluster $local_cluster was made by $loader, but $loader is not on the PATH."

    local_architecture=$(node_field .status.nodeInfo.architecture)
    contains "$local_architecture" "${architectures[@]}" ||
        fail "the nodes of $local_cluster are $local_architecture, but this release has images only for" \
            "${architectures[*]}. Build it again with 'release/build.sh --for-cluster'."
}

kind_load() { # FILE NAME ID
    kind load image-archive "$1" --name "$local_cluster"
}

# Prints the ID of each image that has this name on one of the nodes.
minikube_ids_of() { # NAME
    minikube image ls --format json --profile "$local_cluster" | tr '{' '\n' | grep -F "$1\"" |
        sed -E 's/.*"id": *"(sha256:)?([0-9a-f]*)".*/\2/'
}

# minikube exits with 0 even if no node has loaded the image, so its list of images decides. That list merges all nodes,
# so only the log shows that one node of several lacks the image.
minikube_load() { # FILE NAME ID
    local log=$scratch/minikube.log
    if minikube image load "$1" --profile "$local_cluster" --alsologtostderr 2> "$log" &&
        ! grep -q 'failed pushing to: [^ ]' "$log" &&
        [ "$(minikube_ids_of "$2")" = "$3" ]; then
        return
    fi
    grep -vE '^I[0-9]|Error reading config file' "$log" >&2 # minikube logs these lines in good runs too
    echo "Not every node has this build of $2. Check them with 'minikube status --profile $local_cluster'." >&2
    return 1
}

# The tag of the etcd version is left out, because it may belong to an earlier release that members still run.
load_images() {
    local image layout archive
    for image in "${images[@]}"; do
        echo "Loading $path/$image into the $loader cluster $local_cluster"
        layout=$(unpack_image "$folder" "$image")
        archive=$scratch/${image/:/-}.tar
        write_docker_archive "$layout" "$local_architecture" "$path/$image" > "$archive"
        "${loader}_load" "$archive" "$path/$image" "$(id_of_image "$layout" "$local_architecture")" ||
            fail "$loader could not load $image. See the output above."
        rm -r "$archive" "$layout"
    done
}
