#!/usr/bin/env bash
# Builds and runs the tests.
#
#   tests/run.sh                  the quick tier; needs only the .NET SDK, and no root
#   tests/run.sh --all            every test, the analyzers and the format check, as in continuous integration
#   tests/run.sh Kv.Node.Tests    every test of the named projects; builds only what they need
#   tests/run.sh --fresh-seeds    gives seeded tests new seeds; can be added to each of the above
#
# The long tier (--all, Kv.Interop.Tests, Kv.Operator.Tests) needs Debian, and installs missing packages as root or
# with sudo. The last line of output counts test methods. The exit code is not 0 if anything failed.
set -uo pipefail
cd "$(dirname "$0")/.."

source tests/tools/prerequisites.sh
source tests/count-tests.sh
source tests/phases.sh

project_seconds_max=2400 # a test that hangs must not hang the run
wrap=()                  # command that wraps each test run
all=no long=no projects=()

usage() { sed -n '2,/^set /s/^# \?//p' tests/run.sh; }

parse_arguments() {
    local argument
    for argument; do
        case $argument in
            --all) all=yes long=yes ;;
            # Tests multiply a seed by up to 1,000, and the product must fit in 32 bits.
            --fresh-seeds) export KV_FIRST_SEED=$(((RANDOM * 32768 + RANDOM) % 1000000 + 2000)) ;;
            -h | --help) usage; exit ;;
            *)
                if [[ $argument != *.Tests || ! -f tests/$argument/$argument.csproj ]]; then
                    echo "$argument is neither an option nor a test project." >&2
                    usage >&2
                    exit 2
                fi
                projects+=("$argument")
                [[ $argument == Kv.Node.Tests || $argument == Kv.Simulation.Tests ]] || long=yes
                ;;
        esac
    done
    [ "${#projects[@]}" -eq 0 ] || return 0
    projects=(Kv.Node.Tests Kv.Simulation.Tests Kv.Operator.Tests)
    [ "$all" = no ] || mapfile -t projects < <(basename -s .csproj tests/*.Tests/*.Tests.csproj)
}

selected() { [[ " ${projects[*]} " == *" $1 "* ]]; }

# The group of a class in Kv.Operator.Tests. Quick classes need no other program. Simulated ones do not depend on real
# time, so they can run at idle priority. A new class is in the long tier unless a pattern here matches it.
group_of() {
    case ${1#Kv.Operator.Tests.} in
        Planning.*) echo quick-simulated ;;
        Reconciling.*) echo simulated ;;
        Kubernetes.EndToEndTests | Objects.ResumeTests) echo long ;;
        Kubernetes.* | Members.* | Objects.* | Snapshots.* | Trust.* | Api.CrdTests) echo quick ;;
        Commands.RerunTests | Docs.ApiReferenceTests | Docs.LinkTests | Hosting.ClusterMetricsTests) echo quick ;;
        *) echo long ;;
    esac
}

# Sets the filters of the groups. The long group is defined by exclusion, so that no class can be left out.
group_operator_tests() {
    local class group
    quick_classes=() simulated_classes=() long_classes=()
    for class in $(dotnet artifacts/bin/Kv.Operator.Tests/release/Kv.Operator.Tests.dll -noColor -list classes |
        grep '^Kv\.'); do
        group=$(group_of "$class")
        case $group:$long in
            quick:* | quick-simulated:no) quick_classes+=(-class "$class") ;;
            *simulated:*) simulated_classes+=(-class "$class") ;;
        esac
        [ "$group" = long ] || long_classes+=(-class- "$class")
    done
    [ "${#quick_classes[@]}" -gt 0 ] && [ "${#simulated_classes[@]}" -gt 0 ]
}

prerequisites() { need_dotnet && need_nghttp2 && need_program xz xz-utils; }

# The analyzers double the time of a build, so the long tier runs them in the background.
build() {
    local target targets=("${projects[@]/#/tests/}") status=0
    [ "$all" = no ] || targets=(KvOperator.sln)
    for target in "${targets[@]}"; do
        dotnet build "$target" -c Release -v q --nologo -p:RestoreLockedMode=true -p:RunAnalyzers=false ||
            { status=1; break; }
    done
    dotnet build-server shutdown --vbcscompiler > /dev/null
    [ "$status" = 0 ] && { ! selected Kv.Operator.Tests || group_operator_tests; }
}

# A skipped test fails here, because the quick tier must be the same on every machine.
run_quick_tests() {
    ! selected Kv.Node.Tests || phase "Kv.Node.Tests" run_tests Kv.Node.Tests -failSkips
    ! selected Kv.Operator.Tests ||
        phase "Kv.Operator.Tests, quick" run_tests Kv.Operator.Tests -failSkips "${quick_classes[@]}"
}

run_quick_tier() {
    step "build" build || return
    run_quick_tests
    ! selected Kv.Simulation.Tests || phase "Kv.Simulation.Tests" run_tests Kv.Simulation.Tests -failSkips
}

parse_arguments "$@"
scratch=$(mktemp -d)
trap 'stop_jobs; rm -rf "$scratch"' EXIT
seeds=${KV_FIRST_SEED:+"seeds start at $KV_FIRST_SEED; to repeat this run, set KV_FIRST_SEED=$KV_FIRST_SEED"}
[ -z "$seeds" ] || say "$seeds"

if step "prerequisites" prerequisites; then
    if [ "$long" = yes ]; then
        source tests/long-tier.sh
        run_long_tier
    else
        run_quick_tier
        [ $# -gt 0 ] || say "this was the quick tier; tests/run.sh --all runs every test"
    fi
fi

print_times
[ -z "$seeds" ] || say "$seeds"
finish
