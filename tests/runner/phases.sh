# The phases of a test run, the cheapest first. Sourced by run.sh.

phase_table="\
PHASE               TIER   WHAT IT CHECKS
format              gate   whitespace
advisories          all    known vulnerabilities of the packages
analyzers           gate   the build, with the analyzers
source              quick  the style of the source, and the links and commands of the docs
workflows           gate   the GitHub workflows
docs                gate   the commands and examples of the docs, against the sandbox's API server
quick               quick  components, the simulator, and the operator in simulated time
crashes             gate   the simulated operator, with a fault in each kind of call
sandbox             gate   charts, images, the data of each release, and scenarios in the sandbox
control-plane       gate   admission and scenarios, with a real API server
interop             gate   the native node beside real etcd
real-nodes          gate   the images and the charts on real Kubernetes nodes
imports             all    the rules of style that the compiler cannot run
seeds               all    the remaining seeds of the tests in simulated time
mutations           all    that the simulator finds injected bugs
more-interop        all    the remaining tests and seeds beside real etcd
more-sandbox        all    the remaining tests in the sandbox
docker              all    the images and compose.yaml, with a Docker engine
more-control-plane  all    the remaining tests with a real API server
more-real-nodes     all    the remaining tests on real nodes, and the release folder
ipv6                all    real nodes with only IPv6, and members with an arbitrary user ID"

phases_of() { # TIER
    local tiers=quick,gate,all name tier
    while read -r name tier _; do
        [[ ${tiers%"$1"*}$1 != *$tier* ]] || echo "$name"
    done <<< "$phase_table"
}

# See QuickAttribute.cs, OutsideGateAttribute.cs and KubernetesAttribute.cs.
in_gate=(-trait- Tier=all)
after_quick=("${in_gate[@]}" -trait- Tier=quick)
crash_tests=Kv.Operator.Tests.Reconciling.CrashTests # too slow for the quick tier

check_whitespace() {
    local folder
    for folder in node operator tests; do
        dotnet format whitespace "$folder" --folder --verify-no-changes ||
            { echo "To correct this, run: dotnet format whitespace $folder --folder"; return 1; }
    done
}

run_in_process() { # FILTER...
    local project
    for project in "${all_projects[@]}"; do ! choose_tests "$project" "$@" || run_chosen "$project"; done
}

# Whole programs time out if a build competes with them, so all builds end before such tests begin.
choose_programs() { # PROJECT FILTER...
    choose_tests "$@" && need images || return
    [[ $phase == more-* ]] || return 0
    need more_tools || return
    [[ ${chosen[*]} != *.ReleaseFolderTests.* ]] || need release_folder || return
    [[ ${chosen[*]} != *.LaptopTests.* ]] || need docker_images || return
    [[ ${chosen[*]} == *.EarlierReleases.* ]] || return 0
    need release "$(tail -n 1 tests/releases.txt)"
}

# These tests often wait for elections, so more of them run at once than there are cores.
run_beside_etcd() { choose_programs Kv.Interop.Tests "$@" && run_chosen Kv.Interop.Tests -maxThreads 3; }

# The same holds for the long scenarios, which wait for members and for the operator.
run_in_sandbox() { choose_programs Kv.Operator.Tests "$@" && run_chosen Kv.Operator.Tests -maxThreads 3; }

# The upstream API server, controllers and scheduler store their objects in kv-node. The pods are the sandbox's.
run_on_control_plane() { # FILTER...
    local wrap=(bash tests/tools/in-network.sh) programs
    choose_programs Kv.Operator.Tests "$@" || return
    programs=$(bash tests/tools/get-kubernetes.sh) || { fail "fetch Kubernetes"; return; }
    KV_KUBERNETES=$programs run_chosen Kv.Operator.Tests
}

# These tests mostly wait, so four run at once. More take longer on two cores, because members and clients use CPU time
# while a test waits.
run_on_real_nodes() { # FILTER...
    local -x KV_CLUSTER_DIR=/var/tmp/kv-cluster-$$
    local wrap=(bash tests/tools/cluster.sh run) failed_before=${#failed_names[@]}
    choose_programs Kv.Operator.Tests "$@" || return
    step "$phase, start the cluster" bash tests/tools/cluster.sh up --owner $$ || return
    run_chosen Kv.Operator.Tests -maxThreads 4
    [ "${#failed_names[@]}" = "$failed_before" ] || bash tests/tools/cluster.sh report
    step "$phase, end the cluster" bash tests/tools/cluster.sh down
}

phase_format() { check check_whitespace; }

phase_advisories() { check bash release/audit.sh; }

phase_analyzers() { check build KvOperator.sln -p:RunAnalyzers=true && provided["build KvOperator.sln"]=0; }

phase_source() { [ -n "$quick_reports" ] || run_in_process -trait Reads=source; }

phase_workflows() { wants_checks && need tools && check actionlint; }

phase_docs() {
    choose_tests Kv.Operator.Tests "${after_quick[@]}" -namespace '*.Docs' -trait Kubernetes=both &&
        need tools && run_chosen Kv.Operator.Tests
}

# Slow tests run only their first seeds here, unless the seeds are new; see SeedsAttribute.cs.
phase_quick() {
    local -x KV_FEW_SEEDS=1
    [ -z "${KV_FIRST_SEED:-}" ] || [ "$mode" = all ] || KV_FEW_SEEDS=0

    # Much of this build uses one core, and the quick tier does not depend on the machine's speed.
    ! is_whole_gate || start_images
    [ -n "$quick_reports" ] || run_in_process "${in_gate[@]}" -trait Tier=quick -trait- Reads=source
}

phase_crashes() { KV_FEW_SEEDS=1 run_in_process -class "$crash_tests"; }

phase_sandbox() {
    run_in_sandbox "${after_quick[@]}" -trait- Kubernetes=real -trait- Kubernetes=own -trait- Kubernetes=both \
        -class- "$crash_tests"
}

phase_control_plane() {
    run_on_control_plane "${in_gate[@]}" -trait Kubernetes=own -trait Kubernetes=both \
        -trait- Kubernetes=real -trait- Kubernetes=sandbox
}

phase_interop() { KV_FEW_SEEDS=1 run_beside_etcd "${after_quick[@]}"; }

phase_real_nodes() { run_on_real_nodes "${in_gate[@]}" -trait Kubernetes=real; }

phase_imports() {
    wants_checks && need build KvOperator.sln &&
        check dotnet format KvOperator.sln --verify-no-changes --no-restore --diagnostics IMPORTS IDE0003 IDE0049
}

# The seeds that need real etcd run in the phase more-interop.
phase_seeds() { KV_FEW_SEEDS=0 run_in_process -trait Seeds=more -class- 'Kv.Interop.Tests.*'; }

phase_mutations() { check bash tests/Kv.Simulation.Tests/mutations.sh; }

phase_more_interop() { KV_FEW_SEEDS=0 run_beside_etcd -trait Tier=all -trait Seeds=more; }

phase_more_sandbox() {
    run_in_sandbox -filter '/[(Kubernetes=both)]' \
        -filter '/[(Tier=all)&(Kubernetes!=real)&(Kubernetes!=own)&(Needs!=docker)]'
}

phase_docker() {
    choose_tests Kv.Operator.Tests -trait Needs=docker && need docker_images && run_chosen Kv.Operator.Tests
}

phase_more_control_plane() {
    run_on_control_plane -filter '/[(Tier=all)&(Kubernetes=both)&(Kubernetes!=sandbox)]' \
        -filter '/[(Tier=all)&(Kubernetes=own)]'
}

# A sequence of all tasks with two sites takes 20 to 40 minutes, which is over the usual limit for one test. The
# whole phase can exceed the usual limit for a program too.
phase_more_real_nodes() {
    local hang_seconds=${KV_HANG_SECONDS:-3600} project_seconds_max=10800
    run_on_real_nodes -filter '/[(Tier=all)&(Kubernetes=real)]'
}

# OpenShift assigns user IDs like this one.
phase_ipv6() {
    KV_CLUSTER_IPV6=1 KV_SCENARIOS_USER=1000680000 run_on_real_nodes -method '*.ScaleScenarios.*' \
        -method '*.TimedRollScenarios.*' -method '*.MemberScenarios.A_member_whose_volume_is_emptied_*'
}
