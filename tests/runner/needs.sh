# Builds and installs what a phase needs, once in a run and only on demand. Sourced by run.sh.

declare -A provided=() # the exit code of each attempt

# A need that has failed fails each phase that asks for it.
need() { # THING [ARGUMENT]
    if [ -z "${provided[$*]:-}" ]; then
        "provide_$1" "${@:2}"
        provided[$*]=$?
    fi
    [ "${provided[$*]}" = 0 ] || { fail "prepare $*"; return 1; }
}

provide_sdk() { need_dotnet && need_nghttp2; }

build() { dotnet build "$@" -c Release -v q --nologo -p:RestoreLockedMode=true; }

provide_build() { timed "build $1" interruptibly build "$1"; }

# One build of the solution is quicker than one for each project.
need_built() { # PROJECT
    if may_match_in Kv.Node.Tests && may_match_in Kv.Operator.Tests; then
        need build KvOperator.sln
    else
        need build "tests/$1"
    fi
}

# Without these, a part of the tests could not run, and the result would depend on the machine.
provide_machine() {
    [ "$(id -u)" = 0 ] || { echo "These tests need root. The quick tier, tests/run.sh, does not."; return 1; }
    has micromamba || { echo "These tests need micromamba on the PATH, to fetch Kubernetes and MinIO."; return 1; }
}

install_tools() { bash tests/tools/install-tools.sh "$@" $(bash tests/tools/cluster.sh packages); }

provide_tools() {
    local tool folder
    need machine || return
    start_job tools install_tools
    timed "wait for the tools" await_job tools || return
    grep -aE '^(installing|could not|no) ' "$scratch/tools.log"
    for tool in kubectl promtool actionlint; do
        folder=$(bash "tests/tools/get-$tool.sh") || return
        export PATH=$folder:$PATH
    done
}

provide_more_tools() { need tools && timed "install more tools" interruptibly install_tools --all; }

# Tests start hundreds of nodes, and the image's native binary starts quickly.
start_images() { start_job images bash tests/tools/build-images.sh "$PWD/artifacts/images" artifacts/published; }

provide_images() {
    need tools && start_images && timed "wait for the images" await_job images || return
    export KV_NODE=$PWD/artifacts/published/kv-node KV_IMAGE_STORAGE=$PWD/artifacts/images
}

# Tests would build these on demand, but beside other tests, which could then time out.
provide_release() { timed "build the release ${1:0:8}" interruptibly bash tests/tools/get-release.sh "$1"; }

provide_release_folder() {
    export KV_RELEASE_FOLDER=$PWD/artifacts/test-release
    timed "build the release folder" interruptibly bash release/build.sh --local-bases --out "$KV_RELEASE_FOLDER"
}

provide_docker_images() {
    need tools && timed "build the images with Docker" interruptibly bash tests/tools/build-with-docker.sh
}

is_whole_gate() { is_whole && [[ $mode == gate || $mode == all ]]; }

# Downloads use little CPU time, so they run beside the build.
start_ahead() {
    is_whole_gate || return 0
    need machine || return
    [ "$mode" = gate ] || step "find the last release" bash tests/tools/get-release.sh --check || return
    start_job tools install_tools_and_bases
}

install_tools_and_bases() { install_tools && bash tests/tools/make-base-images.sh "$PWD/artifacts/images"; }

# Otherwise apt would outlive a run that has failed early.
finish_installing() { [ -z "${background[tools]:-}" ] || timed "wait for the tools" await_job tools; }
