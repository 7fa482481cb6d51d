# Gives the nodes their images; nothing is pulled. They are unpacked once, and each node gets hard links to the files.

node_image=localhost/kvoperator/kv-node
operator_image=localhost/kvoperator/kv-operator
layout=$dir/oci # an OCI image layout

ensure_images() {
    if [ -z "${KV_IMAGE_STORAGE:-}" ]; then
        KV_IMAGE_STORAGE=$root/artifacts/images
        say "building the images; the first time takes several minutes"
        dotnet restore "$root/KvOperator.sln" --locked-mode -v q --nologo
        bash "$tools/build-images.sh" "$KV_IMAGE_STORAGE"
    fi
    [ -d "$KV_IMAGE_STORAGE/root" ] || fail "$KV_IMAGE_STORAGE has no images; build them with build-images.sh"
}

release_of() { sed -nE 's/^appVersion: "?([^"]+)"?$/\1/p' "$1/charts/kv-operator/Chart.yaml"; }

start_layout() {
    mkdir -p "$layout/blobs/sha256"
    echo '{"imageLayoutVersion": "1.0.0"}' > "$layout/oci-layout"
    echo '{"schemaVersion": 2, "manifests": []}' > "$layout/index.json"
}

import_layout() { # OPTION-OF-CTR...
    tar -C "$layout" -c oci-layout index.json blobs |
        ctr "$@" --namespace k8s.io images import --base-name localhost - > /dev/null
}

export_images() {
    local version
    version=$(release_of "$root")
    start_layout
    export_image "$node_image":{"$version",3.7.1}
    export_image "$node_image":{"$version",3.7.1}-etcd
    export_image "$operator_image:$version"
    # The images of build-images.sh are based on Debian, so they have a shell and sleep.
    derive_image localhost/pause:1 '.Entrypoint = ["sleep", "infinity"] | del(.Volumes)'
    # The versions that the upgrade scenarios use; see OtherBuilds.cs.
    derive_image "$node_image:3.7.2" '.Env += ["ETCD_ANNOUNCED_VERSION=3.7.2"]'
    derive_image "$node_image:3.7.3" '.Entrypoint = ["sh", "-c", "echo this build is broken >&2; exit 3"]'
}

# Pushes to a plain folder, because buildah always compresses what it pushes to a layout, which is slow.
export_image() { # NAME OTHER-NAME...
    buildah --root "$KV_IMAGE_STORAGE/root" --runroot "$KV_IMAGE_STORAGE/run" \
        push --quiet --disable-compression --format oci "$1" "dir:$layout/pushed"
    add_image "$@" < "$layout/pushed/manifest.json"
    rm "$layout"/pushed/{manifest.json,version}
    mv "$layout"/pushed/* "$layout/blobs/sha256"
}

# Adds an image that has the layers of kv-node and a changed configuration.
derive_image() { # NAME JQ-FILTER
    local original config
    original=$(blob_of '.manifests[0]' "$layout/index.json")
    config=$(jq ".config |= ($2)" "$(blob_of .config "$original")" | add_blob)
    jq ".config += $config" "$original" | add_image "$1"
}

add_image() { # NAME...; reads the manifest
    local manifest index
    manifest=$(add_blob)
    index=$(jq --argjson manifest "$manifest" '.manifests += [$ARGS.positional[] | $manifest + {
        mediaType: "application/vnd.oci.image.manifest.v1+json", annotations: {"org.opencontainers.image.ref.name": .}}]' \
        "$layout/index.json" --args "$@")
    echo "$index" > "$layout/index.json"
}

blob_of() { echo "$layout/blobs/$(jq -r "$1.digest" "$2" | tr : /)"; }

add_blob() { # stores its input and prints the descriptor
    local hash
    hash=$(tee "$layout/new" | sha256sum | cut -d' ' -f1)
    echo "{\"digest\": \"sha256:$hash\", \"size\": $(stat -c %s "$layout/new")}"
    mv "$layout/new" "$layout/blobs/sha256/$hash"
}

unpack_images() {
    local containerd node
    daemon images containerd --config "$tools/cluster/config/containerd-import.toml" --root "$dir/images"
    containerd=$!
    wait_for containerd ctr version
    import_layout
    kill "$containerd"
    wait "$containerd" || true
    rm -r "$layout"
    for node in "$dir"/images/*.overlayfs/snapshots/*/fs/app/kv-node; do ln -sf "$node" "$dir/bin/kv-node"; done
}

copy_images() { # CONTAINERD-ROOT
    cp -al "$dir/images" "$1"
    (cd "$dir/images" && cp --remove-destination --parents ./*/*.db "$1") # containerd writes to these
}
