# Builds everything with Docker's default builder, so that the machine needs no other build tool. Sourced by build.sh.
#
# With Docker's classic image store, that builder can neither write an OCI archive nor build for several architectures
# at once. So each architecture is built and saved on its own, and this file joins the results into one OCI archive.

oci_type=application/vnd.oci.image

prepare_builder() {
    has docker || fail "install Docker first. On Linux, buildah together with the .NET SDK works too."
    docker version > /dev/null || fail "Docker does not answer. Check that it runs, and that you may use it."
    docker buildx version > /dev/null ||
        fail "install Docker's buildx plugin. Its package is named docker-buildx or docker-buildx-plugin."
}

# Moves a file into the layout, and prints the JSON fields with which another file refers to it.
add_blob() { # LAYOUT FILE MEDIA-TYPE
    local digest size
    digest=$(sha256_of_input < "$2") || return
    size=$(wc -c < "$2" | tr -d ' ')
    mv "$2" "$1/blobs/sha256/$digest" || return
    echo "\"mediaType\":\"$3\",\"digest\":\"sha256:$digest\",\"size\":$size"
}

# The classic image store saves plain layers, and the store of containerd saves them as they were compressed before.
add_layer() { # LAYOUT FILE
    local compression=gzip
    case $(od -An -tx1 -N4 "$2" | tr -d ' ') in
        1f8b*) cp "$2" "$scratch/blob" ;;
        28b52ffd) compression=zstd; cp "$2" "$scratch/blob" ;;
        *) gzip -n < "$2" > "$scratch/blob" ;;
    esac || return
    add_blob "$1" "$scratch/blob" "$oci_type.layer.v1.tar+$compression"
}

# Adds the image in an unpacked output of "docker save" to the layout, and prints the fields that refer to its manifest.
add_saved_image() { # LAYOUT SAVED-FOLDER
    local contents configuration file layer layers=
    contents=$(tr -d ' \t\n' < "$2/manifest.json")
    file=$(sed 's/.*"Config":"\([^"]*\)".*/\1/' <<< "$contents")
    configuration=$(add_blob "$1" "$2/$file" "$oci_type.config.v1+json") || return
    for file in $(sed 's/.*"Layers":\[\([^]]*\)\].*/\1/; s/[",]/ /g' <<< "$contents"); do
        layer=$(add_layer "$1" "$2/$file") || return
        layers="$layers,{$layer}"
    done
    printf '{"schemaVersion":2,"mediaType":"%s","config":{%s},"layers":[%s]}' \
        "$oci_type.manifest.v1+json" "$configuration" "${layers#,}" > "$scratch/blob" || return
    add_blob "$1" "$scratch/blob" "$oci_type.manifest.v1+json"
}

# The image is removed from Docker again, because the build cache is enough to make the next build quick.
build_and_save() { # IMAGE ARCHITECTURE FOLDER
    local name=localhost/kv-release/$1-$2
    choose_dockerfile "$1"
    docker build --load --provenance=false --platform "linux/$2" --tag "$name" "${image_options[@]}" \
        "${build_options[@]}" . || fail "could not build $1 for $2. Docker's output above has the cause."
    mkdir "$3"
    docker save "$name" > "$3.tar"
    docker image rm "$name" > /dev/null
    tar -xf "$3.tar" -C "$3"
    rm "$3.tar"
}

# The name inside an archive is the one that containerd gives the image when it loads that archive.
write_image() { # IMAGE
    local layout=$scratch/layout saved=$scratch/saved architecture manifest manifests= list
    mkdir -p "$layout/blobs/sha256"
    for architecture in "${architectures[@]}"; do
        build_and_save "$1" "$architecture" "$saved"
        manifest=$(add_saved_image "$layout" "$saved") || fail "could not add $1 for $architecture to its archive."
        manifests="$manifests,{$manifest,\"platform\":{\"architecture\":\"$architecture\",\"os\":\"linux\"}}"
        rm -rf "$saved"
    done
    printf '{"schemaVersion":2,"mediaType":"%s","manifests":[%s]}' "$oci_type.index.v1+json" "${manifests#,}" \
        > "$scratch/blob"
    list=$(add_blob "$layout" "$scratch/blob" "$oci_type.index.v1+json")
    printf '{"schemaVersion":2,"manifests":[{%s,"annotations":{"org.opencontainers.image.ref.name":"%s"}}]}' \
        "$list" "localhost/kvoperator/$1" > "$layout/index.json"
    echo '{"imageLayoutVersion":"1.0.0"}' > "$layout/oci-layout"
    pack -C "$layout" oci-layout index.json blobs > "$draft/$(archive_of "$1")"
    rm -rf "$layout"
}

# Root unpacks the tarball on a host, so its files must belong to root and not to the user who built it. Not every tar
# has an option for that, but Docker gives everything that it copies to root.
#
# Docker's input is compressed, because Docker takes a plain archive for a Dockerfile if it begins with an extended
# header. The tar of macOS also writes such a header for an access control list, or for a large user ID.
write_tar() { # FOLDER NAME
    printf 'FROM scratch\nCOPY %s /%s\n' "$2" "$2" > "$1/Dockerfile"
    pack -C "$1" Dockerfile "$2" | gzip -1 |
        docker build --progress quiet --provenance=false --output type=tar,dest=- -
}

# The plugin is compiled with the same SDK image as the operator, unless an option of the caller names another one.
write_plugins() {
    docker build --file release/Dockerfile.plugin --provenance=false --output "type=local,dest=$draft" \
        --build-arg "$(sed -n 's/^ARG \(SDK_IMAGE=.*\)/\1/p' Dockerfile.operator)" \
        --build-arg "URL=$url" --build-arg "PLATFORMS=${plugins[*]}" "${build_options[@]}" . ||
        fail "could not build the plugin. Docker's output above has the cause."
}
