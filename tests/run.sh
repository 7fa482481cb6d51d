#!/usr/bin/env bash
# Builds everything and runs every test, as continuous integration does:
#
#   tests/run.sh                     all test projects
#   tests/run.sh Kv.Node.Tests       only those named
#
# Needs Debian with the .NET SDK. Missing test dependencies, such as a real etcd to compare with, are installed
# (as root or with sudo) but not started as services. The last line of output gives the result, and the exit
# code is not 0 if anything failed.
set -uo pipefail
cd "$(dirname "$0")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 MSBUILDDISABLENODEREUSE=1

etcd_versions=(3.5.30 3.5.16) # answers are compared with the first; the second writes stale member lists
project_seconds_max=2400      # a test that hangs must not hang the run

simulated=(-namespace Kv.Operator.Tests.Planning -namespace Kv.Operator.Tests.Reconciling)

wrap=() # command that wraps each test run
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

source tests/count-tests.sh

as_root() {
    if [ "$(id -u)" = 0 ]; then "$@"; else sudo -n "$@"; fi
}

# A package may start its service when it is installed; policy-rc.d is Debian's way to prevent that.
install_packages() {
    local policy=/usr/sbin/policy-rc.d made=no status=0
    if [ ! -e "$policy" ]; then
        printf '#!/bin/sh\nexit 101\n' | as_root tee "$policy" >/dev/null && as_root chmod +x "$policy" && made=yes
    fi
    as_root apt-get update -qq &&
        as_root env DEBIAN_FRONTEND=noninteractive RUNLEVEL=1 \
            apt-get install -y -qq --no-install-recommends "$@" >/dev/null || status=$?
    [ "$made" = no ] || as_root rm -f "$policy"
    return "$status"
}

can_run_real_cluster() { [ "$(id -u)" = 0 ] && command -v micromamba > /dev/null; }

ensure_tools() {
    local missing=()
    command -v etcd >/dev/null || missing+=(etcd-server)
    command -v etcdctl >/dev/null || missing+=(etcd-client)
    command -v gcc >/dev/null && command -v objcopy >/dev/null || missing+=(gcc libc6-dev)
    [ -e /usr/include/nghttp2/nghttp2.h ] || missing+=(libnghttp2-dev)
    command -v h2load >/dev/null || missing+=(nghttp2-client)
    command -v xz >/dev/null || missing+=(xz-utils)
    command -v curl >/dev/null || missing+=(curl)
    command -v jq >/dev/null || missing+=(jq)
    command -v lua5.1 >/dev/null || missing+=(lua5.1)
    command -v npm >/dev/null || missing+=(npm)
    command -v unzip >/dev/null || missing+=(unzip)
    command -v buildah >/dev/null || missing+=(buildah)
    command -v chromium >/dev/null || missing+=(chromium fonts-dejavu-core)
    command -v debootstrap >/dev/null || missing+=(debootstrap)
    command -v ip >/dev/null || missing+=(iproute2)
    if can_run_real_cluster; then mapfile -t -O "${#missing[@]}" missing < <(bash tests/tools/cluster.sh packages); fi
    if [ "${#missing[@]}" -gt 0 ]; then
        say "installing ${missing[*]}"
        install_packages "${missing[@]}" || say "could not install ${missing[*]}: tests that need them will fail"
    fi
    local version
    for version in "${etcd_versions[@]}"; do
        bash tests/tools/get-etcd.sh "$version" >/dev/null || say "no etcd $version: tests that need it will fail"
    done
    bash tests/tools/get-s3rver.sh >/dev/null || say "no s3rver: tests that need it will fail"
    bash tests/tools/get-kubernetes-models.sh >/dev/null || say "no schemas of Kubernetes: tests that need them will fail"
    local kubectl # and helm, and helm3
    if kubectl=$(bash tests/tools/get-kubectl.sh); then
        export PATH=$kubectl:$PATH
    else
        say "no kubectl: tests that need it will fail"
    fi
    local promtool
    if promtool=$(bash tests/tools/get-promtool.sh); then
        export PATH=$promtool:$PATH
    else
        say "no prometheus: tests that need it will fail"
    fi
}

# A step that must succeed counts as one test.
step() {
    local name=$1
    shift
    say "$name"
    if "$@"; then
        passed=$((passed + 1))
    else
        failed=$((failed + 1))
        say "$name FAILED"
        return 1
    fi
}

build() {
    dotnet restore KvOperator.sln --locked-mode -v q --nologo &&
        dotnet build KvOperator.sln -c Release --no-restore -v q --nologo
    local status=$?
    dotnet build-server shutdown --vbcscompiler > /dev/null
    return "$status"
}

# Builds the images and extracts the shipped node. Tests start hundreds of nodes, and the native binary starts quickly.
images() {
    export KV_IMAGE_STORAGE=$PWD/artifacts/images # the tests of the images find them there
    bash tests/tools/build-images.sh "$KV_IMAGE_STORAGE" artifacts/published > "$scratch/images" 2>&1 ||
        { cat "$scratch/images"; return 1; }
    export KV_NODE="$PWD/artifacts/published/kv-node"
}

# This takes minutes of CPU time, so it runs in the background and gets only the time that the other steps leave.
begin_format() {
    chrt --idle 0 dotnet format KvOperator.sln --verify-no-changes --no-restore > "$scratch/format" 2>&1 &
    formatting=$!
}

# These tests simulate time, so they can run in the background too.
begin_simulated_tests() {
    local wrap=(chrt --idle 0) project_seconds_max=4200
    execute Kv.Operator.Tests "${simulated[@]}" > "$scratch/simulated" &
    simulating=$!
}

end_simulated_tests() {
    local code=0
    say "Kv.Operator.Tests ${simulated[*]}"
    wait "$simulating" || code=$?
    cat "$scratch/simulated"
    count_results Kv.Operator.Tests "$scratch/simulated" "$code"
}

end_format() {
    wait "$formatting" || { cat "$scratch/format"; return 1; }
}

# The operator and the sandbox's fake Kubernetes are tested against real Kubernetes, which stores its objects in
# kv-node. If micromamba is not available to download Kubernetes, all tests use the sandbox.
run_operator_tests() {
    local programs wrap=() not_real=() not_simulated=("${simulated[@]/-namespace/-namespace-}")
    if ! command -v micromamba > /dev/null; then
        say "no micromamba, and so no Kubernetes: its tests run in the sandbox"
        run_tests Kv.Operator.Tests "${not_simulated[@]}"
        return
    fi
    if can_run_real_cluster; then
        run_real_cluster_tests
        not_real=(-trait- Kubernetes=real)
    else
        say "not root, so no real nodes: their scenarios run in the sandbox, and the tests in RealNodes are skipped"
    fi
    run_tests Kv.Operator.Tests -trait- Kubernetes=own "${not_real[@]}" "${not_simulated[@]}"
    programs=$(bash tests/tools/get-kubernetes.sh) || say "no Kubernetes: tests that need it will fail"
    wrap=(bash tests/tools/in-network.sh)
    KV_KUBERNETES=${programs:-/nowhere} run_tests Kv.Operator.Tests \
        -trait Kubernetes=own -trait Kubernetes=both -trait- Kubernetes=sandbox "${not_real[@]}"
}

# These tests mostly wait, so more of them run at once than there are cores. If this script dies, the cluster ends too.
run_real_cluster_tests() {
    local -x KV_CLUSTER_DIR=/var/tmp/kv-cluster-$$
    local wrap=(bash tests/tools/cluster.sh run) failed_before=$failed
    step "start the real cluster" bash tests/tools/cluster.sh up --owner $$ || return
    run_tests Kv.Operator.Tests -trait Kubernetes=real -maxThreads 5
    [ "$failed" = "$failed_before" ] || bash tests/tools/cluster.sh report
    step "end the real cluster" bash tests/tools/cluster.sh down
}

test_projects() {
    local file
    for file in tests/*.Tests/*.Tests.csproj; do
        basename "$file" .csproj
    done
}

ensure_tools
if step "build" build; then
    begin_format
    step "images" images
    projects=${*:-$(test_projects)}
    [[ $projects != *Kv.Operator.Tests* ]] || begin_simulated_tests
    for project in $projects; do
        case $project in
            Kv.Operator.Tests) run_operator_tests ;;
            Kv.Interop.Tests) run_tests "$project" -maxThreads 3 ;; # they often wait for elections
            *) run_tests "$project" ;;
        esac
    done
    [ -z "${simulating:-}" ] || end_simulated_tests
    step "format" end_format
fi

finish
