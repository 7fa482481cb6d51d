# Builds the images with buildah, and everything else with this machine's .NET SDK and tar. Sourced by build.sh.

storage=()

buildah() { command buildah "${storage[@]}" "$@"; }

prepare_builder() {
    require buildah dotnet
    pack --owner 0 --group 0 LICENSE > /dev/null ||
        fail "this machine's tar cannot make root the owner of the packed files. Add --docker, or install GNU tar."
    [ "$bases" = pulled ] || make_local_bases
}

make_local_bases() {
    local folder
    [ "$(id -u)" = 0 ] || fail "--local-bases needs root."
    folder=$(absolute_path "${KV_IMAGE_STORAGE:-artifacts/images}")
    storage=(--root "$folder/root" --runroot "$folder/run")
    [ -z "${KV_IMAGE_STORAGE:-}" ] || return 0
    require debootstrap
    dotnet restore KvOperator.sln --locked-mode -v q --nologo
    bash tests/tools/build-images.sh "$folder"
}

# Each of these two functions adds the images to the manifest list localhost/kv-release/NAME:TAG.
build_on_pulled_bases() { # IMAGE
    local architecture
    choose_dockerfile "$1"
    for architecture in "${architectures[@]}"; do
        # The OCI format has no field for the health check. Older versions of buildah do not set the platform
        # arguments, and a stage without --platform inherits the platform of the stage before it.
        buildah build --layers --format docker --platform "linux/$architecture" --manifest "localhost/kv-release/$1" \
            --build-arg BUILDPLATFORM="linux/$machine" --build-arg TARGETPLATFORM="linux/$architecture" \
            --build-arg TARGETARCH="$architecture" "${image_options[@]}" "${build_options[@]}" . ||
            fail "could not build $1. If the base images cannot be pulled here, add --local-bases."
    done
}

build_on_local_bases() { # IMAGE
    buildah manifest create "localhost/kv-release/$1" > /dev/null
    buildah manifest add "localhost/kv-release/$1" "containers-storage:localhost/kvoperator/$1" > /dev/null
}

# The name inside an archive is the one that containerd gives the image when it loads that archive.
write_image() { # IMAGE
    buildah manifest rm "localhost/kv-release/$1" &> /dev/null || true # left by an earlier build
    "build_on_${bases}_bases" "$1"
    buildah manifest push --quiet --all --format oci "localhost/kv-release/$1" \
        "oci-archive:$draft/$(archive_of "$1"):localhost/kvoperator/$1"
}

write_tar() { # FOLDER NAME
    pack -C "$1" --owner 0 --group 0 "$2"
}

write_plugins() { bash release/build-plugin.sh "$draft" "$url" "${plugins[@]}"; }
