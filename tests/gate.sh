# The phases of the gate, and of the tests that --all adds to it. Sourced by run.sh.
#
# Tests of whole programs time out if other work competes with them, even at idle priority. So all builds and checks
# run beside the quick tier, and the phases that follow have the machine to themselves.

# The operator's tests of whole programs, by the Kubernetes that they run on; see KubernetesAttribute.cs.
in_sandbox=(-trait- Kubernetes=real -trait- Kubernetes=own -trait- Kubernetes=both)
on_control_plane=(-trait Kubernetes=own -trait Kubernetes=both -trait- Kubernetes=real -trait- Kubernetes=sandbox)
on_real_nodes=(-trait Kubernetes=real)

# Without these, a part of the tests could not run, and the result would depend on the machine.
check_machine() {
    [ "$(id -u)" = 0 ] || { echo "These tests need root. The quick tier, tests/run.sh, does not."; return 1; }
    has micromamba || { echo "These tests need micromamba on the PATH, to fetch Kubernetes and MinIO."; return 1; }
    ! selected Kv.Operator.Tests || bash tests/tools/get-release.sh --check
}

install_tools() {
    local packages=() more=()
    ! selected Kv.Operator.Tests || mapfile -t packages < <(bash tests/tools/cluster.sh packages)
    [ "$tier" = gate ] || more=(--all)
    bash tests/tools/install-tools.sh "${more[@]}" "${packages[@]}"
    # This mostly uses one core, so it fits beside the build.
    ! selected Kv.Operator.Tests || bash tests/tools/make-base-images.sh "$PWD/artifacts/images"
}

use_tools() {
    local tool folder
    await_job tools || return
    grep -aE '^(installing|could not|no) ' "$scratch/tools.log"
    for tool in kubectl promtool actionlint; do
        folder=$(bash "tests/tools/get-$tool.sh") || return
        export PATH=$folder:$PATH
    done
}

# Tests start hundreds of nodes, and the native binary starts quickly. Only the operator's tests need the images.
# Much of this build uses one core, so it has the same priority as the tests beside it, and ends with them.
build_native() {
    if selected Kv.Operator.Tests; then
        bash tests/tools/build-images.sh "$PWD/artifacts/images" artifacts/published
    else
        bash tests/tools/publish-node.sh artifacts/published -p:RunAnalyzers=false -p:UseSharedCompilation=false
    fi
}

use_native() {
    await_job native || return
    export KV_NODE=$PWD/artifacts/published/kv-node KV_IMAGE_STORAGE=$PWD/artifacts/images
}

# The analyzers and TidyTests enforce the rest of the style, except for two rules that the compiler cannot run.
check_whitespace() {
    local folder
    for folder in node operator tests; do dotnet format whitespace "$folder" --folder --verify-no-changes || return; done
}

check_format() { dotnet format KvOperator.sln --verify-no-changes --no-restore --diagnostics IMPORTS IDE0003 IDE0049; }

# These tests often wait for elections, so more of them run at once than there are cores.
run_interop_tests() { # NAME FILTER...
    phase "Kv.Interop.Tests$1" run_tests Kv.Interop.Tests -maxThreads 3 "${@:2}"
}

run_in_sandbox() { # NAME FILTER...
    phase "Kv.Operator.Tests, sandbox$1" run_tests Kv.Operator.Tests "${@:2}"
}

# The upstream API server, controllers and scheduler store their objects in kv-node. The pods are the sandbox's.
run_on_control_plane() { # NAME FILTER...
    local wrap=(bash tests/tools/in-network.sh) programs
    programs=$(bash tests/tools/get-kubernetes.sh) || { fail "fetch Kubernetes"; return; }
    KV_KUBERNETES=$programs phase "Kv.Operator.Tests, real control plane$1" run_tests Kv.Operator.Tests "${@:2}"
}

# These tests mostly wait, so four run at once. More take longer on two cores, because members and clients use CPU time
# while a test waits. If this script dies, the cluster ends too.
run_on_real_nodes() { # NAME FILTER...
    local -x KV_CLUSTER_DIR=/var/tmp/kv-cluster-$$
    local wrap=(bash tests/tools/cluster.sh run) failed_before
    failed_before=$(names_with Fail)
    step "start the real cluster$1" bash tests/tools/cluster.sh up --owner $$ || return
    phase "Kv.Operator.Tests, real nodes$1" run_tests Kv.Operator.Tests -maxThreads 4 "${@:2}"
    [ "$(names_with Fail)" = "$failed_before" ] || bash tests/tools/cluster.sh report
    step "end the real cluster$1" bash tests/tools/cluster.sh down
}

run_gate() {
    local built=yes gate=(-trait- Tier=all)
    step "check the machine" check_machine || return
    start_job tools install_tools
    step "build" build || built=no
    step "wait for the tools" use_tools || return # also after a failed build, so that apt is not interrupted
    [ "$built" = yes ] || return

    ! checks_form || step "actionlint" actionlint
    start_job native build_native
    ! checks_form || step "check the whitespace" check_whitespace
    ! selected Kv.Operator.Tests || start_job release nice bash tests/tools/get-release.sh
    run_quick_tests
    step "wait for the native build" use_native || return
    ! selected Kv.Operator.Tests || step "wait for the previous release" await_job release

    if selected Kv.Operator.Tests; then
        run_on_real_nodes "" "${gate[@]}" "${on_real_nodes[@]}"
        run_on_control_plane "" "${gate[@]}" "${on_control_plane[@]}"
        run_in_sandbox "" "${gate[@]}" "${in_sandbox[@]}" $(quick_filters Kv.Operator.Tests -class-)
    fi
    ! selected Kv.Interop.Tests || run_interop_tests "" "${gate[@]}"
    check_that_all_ran "${gate[@]}"
    return 0
}

run_beyond_gate() {
    local name=", outside the gate" project_seconds_max=$((2 * project_seconds_max))
    say "the gate has ended after $(clock "$SECONDS"), with $(names_with Fail | wc -l) failures"
    ! checks_form || step "check the format" check_format
    if has_few_seeds; then
        phase "Kv.Node.Tests, all seeds" run_tests Kv.Node.Tests -trait Seeds=more
        phase "Kv.Operator.Tests, all seeds" run_tests Kv.Operator.Tests -trait Seeds=more
    fi
    ! selected Kv.Interop.Tests || run_interop_tests "$name" -trait Tier=all
    if selected Kv.Operator.Tests; then
        run_in_sandbox "$name" -filter '/[(Kubernetes=both)]' \
            -filter '/[(Tier=all)&(Kubernetes!=real)&(Kubernetes!=own)]'
        run_on_control_plane "$name" -filter '/[(Tier=all)&(Kubernetes=both)&(Kubernetes!=sandbox)]' \
            -filter '/[(Tier=all)&(Kubernetes=own)]'
        local -x KV_RELEASE_FOLDER=$PWD/artifacts/test-release
        step "build the release" bash release/build.sh --local-bases --out "$KV_RELEASE_FOLDER"
        run_on_real_nodes "$name" -filter '/[(Tier=all)&(Kubernetes=real)]' -filter '/[Kubernetes=real-in-all]'
        # OpenShift assigns user IDs like this one.
        KV_CLUSTER_IPV6=1 KV_SCENARIOS_USER=1000680000 run_on_real_nodes " with IPv6 and an arbitrary user" \
            -method '*.ScaleScenarios.*' -method '*.TimedRollScenarios.*' \
            -method '*.MemberScenarios.A_member_whose_volume_is_emptied_*'
    fi
    check_that_all_ran
}

# A filter that leaves a test out of every phase must not go unnoticed.
check_that_all_ran() { # FILTER...
    local project method methods missing
    for project in "${projects[@]}"; do
        missing=()
        methods=$(list_tests "$project" methods "$@") || fail "list the tests of $project"
        for method in $methods; do
            [ -n "${outcomes[$method]:-}" ] || missing+=("$method")
        done
        [ "${#missing[@]}" = 0 ] || fail "${#missing[@]} tests of $project did not run, such as ${missing[0]}"
    done
}
