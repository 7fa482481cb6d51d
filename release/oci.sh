# Reads the OCI archives of a release with only tar, grep and sed. Shared by build.sh and install.sh.
#
# An unpacked archive is called a layout. Each of its files below blobs/sha256 is named after its own checksum:
#
#   index.json -> a list of images -> a manifest for each architecture -> its configuration, and then its layers
#
# These functions are no general parser for JSON. They rely on the form that buildah and builders/docker.sh write.

# Prints the blobs that a JSON file refers to, in its order, as paths within the layout.
blobs_named_in() { # FILE
    grep -o '"digest": *"sha256:[0-9a-f]*"' "$1" | sed 's|.*sha256:|blobs/sha256/|; s|"$||'
}

# Prints the manifests that can be reached from a file of the layout.
manifests_below() { # LAYOUT FILE
    local blob
    if grep -q '"manifests"' "$1/$2"; then
        for blob in $(blobs_named_in "$1/$2"); do manifests_below "$1" "$blob"; done
    else
        echo "$2"
    fi
}

# Prints the configuration of the image for one architecture, and then its layers. Fails if there is no such image.
blobs_of_image() { # LAYOUT ARCHITECTURE
    local manifest configuration
    for manifest in $(manifests_below "$1" index.json); do
        configuration=$(blobs_named_in "$1/$manifest" | sed -n 1p)
        if grep -q "\"architecture\": *\"$2\"" "$1/$configuration"; then
            blobs_named_in "$1/$manifest"
            return
        fi
    done
    return 1
}

# Prints the ID that container runtimes give the image, which is the checksum of its configuration.
id_of_image() { # LAYOUT ARCHITECTURE
    blobs_of_image "$1" "$2" | sed -n '1s|.*/||p'
}

archive_of() { # IMAGE
    echo "${1/:/-}.oci.tar"
}

# Unpacks the archive of an image into the folder $scratch, unless it is already there, and prints the layout's path.
unpack_image() { # RELEASE-FOLDER IMAGE
    local layout=$scratch/layout-${2/:/-}
    if [ ! -d "$layout" ]; then
        mkdir "$layout" && tar -xf "$1/$(archive_of "$2")" -C "$layout" || return
    fi
    echo "$layout"
}

# Writes one architecture of an image to the standard output, in the format of "docker save". Every Docker, kind and
# minikube can load this format, whereas many of them cannot load an OCI archive with several architectures.
write_docker_archive() { # LAYOUT ARCHITECTURE NAME
    local blobs configuration layers
    blobs=$(blobs_of_image "$1" "$2") || return
    configuration=$(sed -n 1p <<< "$blobs")
    layers=$(sed '1d; s/.*/"&"/' <<< "$blobs" | paste -s -d , -)
    echo "[{\"Config\":\"$configuration\",\"RepoTags\":[\"$3\"],\"Layers\":[$layers]}]" > "$1/manifest.json"
    pack -C "$1" manifest.json $(sort -u <<< "$blobs")
}
