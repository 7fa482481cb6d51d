# Pushes the images with skopeo. See push.sh for what these functions promise.

skopeo_inspect() { # OPTION... REFERENCE
    if [ "$insecure" = yes ]; then skopeo inspect --tls-verify=false "$@"; else skopeo inspect "$@"; fi
}

skopeo_source() { echo "oci-archive:$folder/$(archive_of "$1")"; }

manifest_digest() { skopeo_inspect --raw "$1" | sha256_of_input; }

# Docker writes manifests of its own when it pushes, but it keeps the configuration, which names every layer.
has_same_configurations() { # IMAGE NAME
    local layout architecture built pushed
    layout=$(unpack_image "$folder" "$1") || return
    for architecture in "${architectures[@]}"; do
        built=$(blobs_of_image "$layout" "$architecture" | sed -n 1p)
        pushed=$(skopeo_inspect --override-os linux --override-arch "$architecture" --config --raw \
            "docker://$path/$2" | sha256_of_input) || return
        [ "$built" = "blobs/sha256/$pushed" ] || return
    done
}

skopeo_compare() { # IMAGE NAME
    local pushed absent='(manifest|name) unknown|unknown: .*not found'
    if ! pushed=$(manifest_digest "docker://$path/$2" 2> "$scratch/error"); then
        grep -qE "$absent" "$scratch/error" || { cat "$scratch/error" >&2; return 1; }
        echo missing
    elif [ "$pushed" = "$(manifest_digest "$(skopeo_source "$1")")" ]; then
        echo same
    elif grep -qs "^$1 .*:$pushed$" "$folder/digests.txt"; then # publish.sh can push another format
        echo same
    elif has_same_configurations "$1" "$2"; then
        echo same
    else
        echo other
    fi
}

skopeo_create() { # IMAGE
    skopeo_push "$1" "${1%:*}@sha256:$(manifest_digest "$(skopeo_source "$1")")"
}

skopeo_push() { # IMAGE NAME
    local options=(--quiet --all)
    [ "$insecure" = no ] || options+=(--dest-tls-verify=false)
    skopeo copy "${options[@]}" "$(skopeo_source "$1")" "docker://$path/$2"
}
