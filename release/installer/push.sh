# Decides which images install.sh pushes. The pusher, which is skopeo or docker, provides three functions:
#
#   PUSHER_compare IMAGE NAME   prints whether the registry's NAME is "missing", the "same" build as IMAGE, or "other".
#                               It fails if the registry does not say, because an error must not count as "missing".
#   PUSHER_create IMAGE         makes sure that the image's repository exists, and moves no tag
#   PUSHER_push IMAGE NAME      pushes all architectures of the image under that name

can_use_docker() { has docker && docker version &> /dev/null; }

choose_pusher() {
    if has skopeo; then
        pusher=skopeo
    elif can_use_docker; then
        pusher=docker
    else
        fail "install and start Docker first, or install skopeo. One of them must push the images."
    fi
}

# skopeo cannot read the login of Docker Desktop, or of any other credential store of Docker.
switch_to_docker_or_fail() {
    if [ "$pusher" = skopeo ] && can_use_docker; then
        echo "skopeo could not push to $path, so Docker tries it with its own login." >&2
        pusher=docker
        return
    fi
    local advice="$push_advice The command for a login is '$pusher login $host'."
    if [ "$pusher" = docker ] && [ "$insecure" = yes ]; then
        advice+=" For a registry without TLS, Docker needs $host in its setting insecure-registries."
    fi
    fail "could not push to $path. $advice"
}

# Runs one of the pusher's functions that write to the registry.
write_to_registry() { # create|push ARGUMENT...
    until "${pusher}_$1" "${@:2}"; do switch_to_docker_or_fail; done
}

# Sets $state to the answer of PUSHER_compare.
compare_with_registry() { # IMAGE NAME
    state=$("${pusher}_compare" "$1" "$2" 2> /dev/null) && return

    # Some registries deny access to a repository that does not exist yet, so create it and ask again.
    write_to_registry create "$1"
    state=$("${pusher}_compare" "$1" "$2") ||
        fail "cannot find out whether $registry has $2. Run this script again when the registry works."
}

push_image() { # IMAGE NAME
    echo "Pushing $path/$2"
    write_to_registry push "$1" "$2"
}

push_images() {
    local image shared missing=()

    # If a tag moves, members that run it get other code at their next restart, without a snapshot. So every tag is
    # checked before the first one is pushed.
    for image in "${images[@]}"; do
        state=missing
        [ "$overwrites" = yes ] || compare_with_registry "$image" "$image"
        case $state in
            missing) missing+=("$image") ;;
            other) fail "$registry has another build of $image, which members may run. To replace it, add --overwrite." ;;
        esac
    done
    for image in "${missing[@]}"; do push_image "$image" "$image"; done

    # Several releases share the tag of the etcd version, so it is only pushed where it is missing.
    for image in "${images[@]}"; do
        shared=${image/:$version/:$etcd_version}
        compare_with_registry "$image" "$shared"
        [ "$state" != missing ] || push_image "$image" "$shared"
    done
}
