# The phases of the long tier. Sourced by run.sh.
#
# Tests of whole programs mostly wait, but they time out if other work competes with them. So they run one after the
# other, and the work that needs only CPU time runs beside them at idle priority.

idle=(bash tests/tools/idle.sh)

can_run_real_cluster() { [ "$(id -u)" = 0 ] && has micromamba; }

install_tools() {
    local packages=()
    if selected Kv.Operator.Tests && can_run_real_cluster; then
        mapfile -t packages < <(bash tests/tools/cluster.sh packages)
    fi
    bash tests/tools/install-tools.sh "${packages[@]}"
}

use_tools() {
    local tool folder
    await_job tools && cat "$scratch/tools.log"
    for tool in kubectl promtool; do
        if folder=$(bash "tests/tools/get-$tool.sh"); then export PATH=$folder:$PATH; fi
    done
}

# Tests start hundreds of nodes, and the native binary starts quickly. Only the operator's tests need the images.
build_native() {
    if selected Kv.Operator.Tests; then
        "${idle[@]}" bash tests/tools/build-images.sh --node "$PWD/artifacts/images" artifacts/published
    else
        "${idle[@]}" bash tests/tools/publish-node.sh artifacts/published -p:RunAnalyzers=false \
            -p:UseSharedCompilation=false
    fi
}

# This stays in the session of the tests, and so comes before the other background work.
build_images() { chrt --idle 0 bash tests/tools/build-images.sh "$PWD/artifacts/images"; }

use_native() {
    await_job native || return
    export KV_NODE=$PWD/artifacts/published/kv-node KV_IMAGE_STORAGE=$PWD/artifacts/images
}

run_simulated_tests() {
    local wrap=("${idle[@]}") project_seconds_max=4200
    ! selected Kv.Simulation.Tests || execute "$scratch/Kv.Simulation.Tests" Kv.Simulation.Tests -failSkips
    ! selected Kv.Operator.Tests ||
        execute "$scratch/Kv.Operator.Tests" Kv.Operator.Tests -failSkips "${simulated_classes[@]}"
}

count_simulated_tests() {
    local project
    await_job simulations && grep -av '^ *$' "$scratch/simulations.log"
    for project in Kv.Simulation.Tests Kv.Operator.Tests; do
        ! selected "$project" || count_results "$scratch/$project" "$project"
    done
}

# This build has its own folder, because the tests are running from the other one.
run_analyzers() {
    local status=0
    "${idle[@]}" dotnet build KvOperator.sln -c Release -v q --nologo -m:1 -p:RestoreLockedMode=true \
        --artifacts-path "$PWD/artifacts/analyzed" || status=1
    dotnet build-server shutdown --vbcscompiler > /dev/null
    return "$status"
}

# The analyzers enforce all style rules except the order of usings and the few rules that the compiler cannot run.
check_format() {
    "${idle[@]}" dotnet format KvOperator.sln --verify-no-changes --no-restore --diagnostics IMPORTS IDE0003 IDE0049
}

# These tests often wait for elections, so more of them run at once than there are cores.
run_interop_tests() {
    local without=()
    if ! has micromamba; then
        say "no micromamba, and so no MinIO and SeaweedFS: S3 is tested only with s3rver"
        without=(-class- '*.MinioTests' -class- '*.SeaweedTests')
    fi
    phase Kv.Interop.Tests run_tests Kv.Interop.Tests -maxThreads 3 "${without[@]}"
}

# The operator and the sandbox's fake Kubernetes are tested against real Kubernetes, which stores its objects in
# kv-node. If micromamba is not available to download Kubernetes, all tests use the sandbox.
run_operator_tests() {
    local programs wrap=() not_real=()
    step "wait for the images" await_job images
    if ! has micromamba; then
        say "no micromamba, and so no Kubernetes: its tests run in the sandbox"
        phase "Kv.Operator.Tests, sandbox" run_tests Kv.Operator.Tests "${long_classes[@]}"
        return
    fi
    if can_run_real_cluster; then
        run_real_cluster_tests
        not_real=(-trait- Kubernetes=real)
    else
        say "not root, so no real nodes: their scenarios run in the sandbox, and the tests in RealNodes are skipped"
    fi
    phase "Kv.Operator.Tests, sandbox" run_tests Kv.Operator.Tests -maxThreads 4 \
        -trait- Kubernetes=own "${not_real[@]}" "${long_classes[@]}"
    programs=$(bash tests/tools/get-kubernetes.sh) || say "no Kubernetes: tests that need it will fail"
    wrap=(bash tests/tools/in-network.sh)
    KV_KUBERNETES=${programs:-/nowhere} phase "Kv.Operator.Tests, real control plane" run_tests Kv.Operator.Tests \
        -trait Kubernetes=own -trait Kubernetes=both -trait- Kubernetes=sandbox "${not_real[@]}"
}

# These tests mostly wait, so more of them run at once than there are cores. If this script dies, the cluster ends too.
run_real_cluster_tests() {
    local -x KV_CLUSTER_DIR=/var/tmp/kv-cluster-$$
    local wrap=(bash tests/tools/cluster.sh run) failed_before
    failed_before=$(names_with Fail)
    step "start the real cluster" bash tests/tools/cluster.sh up --owner $$ || return
    phase "Kv.Operator.Tests, real nodes" run_tests Kv.Operator.Tests -trait Kubernetes=real -maxThreads 5
    [ "$(names_with Fail)" = "$failed_before" ] || bash tests/tools/cluster.sh report
    step "end the real cluster" bash tests/tools/cluster.sh down
}

run_long_tier() {
    local project built=yes
    start_job tools install_tools
    step "build" build || built=no
    phase "wait for the tools" use_tools # also after a failed build, so that apt is not interrupted
    [ "$built" = yes ] || return

    start_job native build_native
    run_quick_tests
    step "wait for the native build" use_native

    ! selected Kv.Operator.Tests || start_job images build_images
    start_job simulations run_simulated_tests
    [ "$all" = no ] || { start_job analyzers run_analyzers; start_job format check_format; }
    for project in "${projects[@]}"; do
        case $project in
            Kv.Node.Tests | Kv.Simulation.Tests) ;;
            Kv.Operator.Tests) run_operator_tests ;;
            Kv.Interop.Tests) run_interop_tests ;;
            *) phase "$project" run_tests "$project" ;;
        esac
    done
    phase "wait for the simulated tests" count_simulated_tests
    [ "$all" = yes ] || return 0
    step "wait for the analyzers" await_job analyzers
    step "wait for the format check" await_job format
}
