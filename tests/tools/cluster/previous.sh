# Gives a running cluster the last release, for the test of an upgrade.

# The programs of get-release.sh need .NET, so both replace the files of the operator's present image.
load_previous() { # FOLDER; prints the release's number
    local programs version name container node
    local buildah=(buildah --root "$KV_IMAGE_STORAGE/root" --runroot "$KV_IMAGE_STORAGE/run")
    programs=$(bash "$tools/get-release.sh")
    git -C "$root" archive "${programs##*-}" charts | tar -x -C "$1"
    version=$(release_of "$1")
    [ "$version" != "$(release_of "$root")" ] ||
        fail "the last release is also $version, so its images would replace this build's; raise the release number"
    start_layout
    for name in node operator; do
        container=$("${buildah[@]}" from --pull-never "$operator_image:$(release_of "$root")")
        replace_programs "$("${buildah[@]}" mount "$container")" "$programs/$name"
        "${buildah[@]}" config --entrypoint "[\"/app/kv-$name\"]" "$container"
        "${buildah[@]}" commit --quiet --rm "$container" "localhost/kvoperator/kv-$name:$version" > /dev/null
        export_image "localhost/kvoperator/kv-$name:$version"
    done
    for node in "$dir"/nodes/*; do import_layout --address "$node/containerd.sock"; done
    rm -r "$layout"
    echo "$version"
}

replace_programs() { # ROOT PROGRAMS
    rm -r "${1:?}/app"
    cp -r "$2" "$1/app"
    [ ! -e "$1/app/kv-node" ] || ln -s /app/kv-node "$1/usr/local/bin/etcdctl"
}
