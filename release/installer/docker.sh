# Pushes the images with Docker. See push.sh for what these functions promise.
#
# Docker's classic image store holds one architecture under each name. So each architecture is loaded under a name of
# its own, whose tag is "build-" and the start of the image's ID. Such a tag never needs to move.

# Notes a name that this script gives to an image in Docker, so that the name is removed at the end.
note_docker_name() { echo "$1" >> "$scratch/docker-names"; }

remove_docker_names() {
    [ -f "$scratch/docker-names" ] || return 0
    docker image rm $(sort -u "$scratch/docker-names") &> /dev/null || true
}

# Loads one architecture of an image into Docker, unless Docker already has it, and prints its name there.
docker_load() { # IMAGE ARCHITECTURE
    local layout id name
    layout=$(unpack_image "$folder" "$1") || return
    id=$(id_of_image "$layout" "$2") || return
    name=$path/${1%:*}:build-${id:0:16}
    if ! docker image inspect "$name" &> /dev/null; then
        note_docker_name "$name"
        write_docker_archive "$layout" "$2" "$name" | docker load --quiet > /dev/null || return
    fi
    echo "$name"
}

# An image's ID depends on the kind of image store and on the tool that pushed it, but these three fields do not.
# Newer versions of Docker describe only this machine's architecture unless --platform names another, and older ones
# lack that option.
describe_build() { # NAME ARCHITECTURE
    local format='{{.Architecture}} {{.Created}} {{.RootFS.Layers}}'
    docker image inspect --platform "linux/$2" --format "$format" "$1" 2> /dev/null ||
        docker image inspect --format "$format" "$1"
}

# This function pulls the image, because "docker manifest inspect" also calls an image missing if the login is refused.
docker_compare() { # IMAGE NAME
    local architecture loaded answer built pushed
    local lacks_architecture='no match(ing manifest| for platform)|does not (match|provide) the specified platform'
    local absent="(manifest|name) unknown|unknown: .*not found|manifest for .* not found|$path/$2: not found\$"
    for architecture in "${architectures[@]}"; do
        loaded=$(docker_load "$1" "$architecture") || return
        if ! answer=$(docker pull --quiet --platform "linux/$architecture" "$path/$2" 2>&1); then
            if grep -qE "$lacks_architecture" <<< "$answer"; then echo other; return; fi
            if grep -qE "$absent" <<< "$answer"; then echo missing; return; fi
            echo "$answer" >&2
            return 1
        fi
        built=$(describe_build "$loaded" "$architecture") || return
        pushed=$(describe_build "$path/$2" "$architecture") || return
        docker image rm "$path/$2" &> /dev/null || true # the next architecture needs the name
        [ "$built" = "$pushed" ] || { echo other; return; }
    done
    echo same
}

# Pushes one architecture under its own name, and prints that name.
docker_push_architecture() { # IMAGE ARCHITECTURE
    local name
    name=$(docker_load "$1" "$2") || return
    docker push --quiet "$name" > /dev/null || return
    echo "$name"
}

docker_create() { # IMAGE
    docker_push_architecture "$1" "${architectures[0]}" > /dev/null
}

docker_push() { # IMAGE NAME
    if [ "${#architectures[@]}" = 1 ]; then docker_push_single "$@"; else docker_push_list "$@"; fi
}

docker_push_single() { # IMAGE NAME
    local loaded
    loaded=$(docker_load "$1" "${architectures[0]}") || return
    note_docker_name "$path/$2"
    docker tag "$loaded" "$path/$2" && docker push --quiet "$path/$2" > /dev/null
}

docker_push_list() { # IMAGE NAME
    local architecture name parts=() options=()
    [ "$insecure" = no ] || options+=(--insecure)
    for architecture in "${architectures[@]}"; do
        name=$(docker_push_architecture "$1" "$architecture") || return
        parts+=("$name")
    done
    docker manifest rm "$path/$2" &> /dev/null || true # a run that failed leaves its list on this machine
    docker manifest create "${options[@]}" "$path/$2" "${parts[@]}" > /dev/null &&
        docker manifest push "${options[@]}" --purge "$path/$2" > /dev/null
}
