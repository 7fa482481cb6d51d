#!/usr/bin/env bash
# Builds and runs the tests.
#
#   tests/run.sh                  the quick tier; needs only the .NET SDK, and no root
#   tests/run.sh --gate           the gate, which every change must pass; continuous integration runs this
#   tests/run.sh --all            the gate, and then every other test
#   tests/run.sh Kv.Node.Tests    every test of the named projects; builds only what they need
#   tests/run.sh --fresh-seeds    gives seeded tests new seeds; can be added to each of the above
#
# --gate, --all, Kv.Interop.Tests and Kv.Operator.Tests need Debian, root and micromamba, and install missing packages.
# The last line of output counts test methods. The exit code is not 0 if anything failed.
set -uo pipefail
cd "$(dirname "$0")/.."

source tests/tools/prerequisites.sh
source tests/count-tests.sh
source tests/phases.sh

# The compiler and most programs that the tests start end before profile-guided optimization pays off.
export DOTNET_TieredPGO=0

hang_seconds=600         # a test that takes this long counts as hung
project_seconds_max=2700 # the limit for a whole test program
wrap=()                  # command that wraps each test run
tier=quick               # quick, gate, all, or named for the projects on the command line
projects=()
declare -A classes=()    # the test classes for each "PROJECT GROUP"

usage() { sed -n '2,/^set /s/^# \?//p' tests/run.sh; }

refuse() {
    echo "$*" >&2
    usage >&2
    exit 2
}

choose_tier() {
    [[ $tier == quick || $tier == "$1" ]] || refuse "Give only one of --gate, --all and a list of projects."
    tier=$1
}

parse_arguments() {
    local argument
    for argument; do
        case $argument in
            --gate | --all) choose_tier "${argument#--}" ;;
            # Tests multiply a seed by up to 1,000, and the product must fit in 32 bits.
            --fresh-seeds) export KV_FIRST_SEED=$(((RANDOM * 32768 + RANDOM) % 1000000 + 2000)) ;;
            -h | --help) usage; exit ;;
            *)
                [[ $argument == *.Tests && -f tests/$argument/$argument.csproj ]] ||
                    refuse "$argument is neither an option nor a test project."
                choose_tier named
                selected "$argument" || projects+=("$argument")
                ;;
        esac
    done
    case $tier in
        quick) projects=(Kv.Node.Tests Kv.Operator.Tests Kv.Simulation.Tests) ;;
        gate | all) mapfile -t projects < <(basename -s .csproj tests/*.Tests/*.Tests.csproj) ;;
    esac
}

selected() { [[ " ${projects[*]} " == *" $1 "* ]]; }

checks_form() { [[ $tier == gate || $tier == all ]]; }

# The group of a test class. The quick tier has the groups "quick" and "simulated", which need no other program.
# Simulated classes do not depend on real time, so the gate runs them at idle priority.
group_of() {
    case $1 in
        Kv.Simulation.Tests.* | Kv.Node.Tests.Archives.ArchiveStormTests) echo simulated; return ;;
        Kv.Node.Tests.*) echo quick; return ;;
    esac
    case ${1#Kv.Operator.Tests.} in
        Reconciling.ArgoHealthTests | Kubernetes.EndToEndTests | Objects.ResumeTests) echo programs ;;
        Planning.* | Reconciling.*) echo simulated ;;
        Kubernetes.* | Members.* | Objects.* | Snapshots.* | Trust.* | Api.CrdTests) echo quick ;;
        Commands.RerunTests | Docs.ApiReferenceTests | Docs.LinkTests | Hosting.ClusterMetricsTests) echo quick ;;
        *) echo programs ;;
    esac
}

list_tests() { # PROJECT classes|methods FILTER...
    dotnet "artifacts/bin/$1/release/$1.dll" -noLogo -noColor -list "${@:2}" | grep '^Kv\.'
}

group_classes() {
    local project class found
    for project in "${projects[@]}"; do
        found=$(list_tests "$project" classes) || return
        for class in $found; do classes[$project $(group_of "$class")]+=" $class"; done
    done
}

# Prints OPTION before each class of the groups, or nothing if they have no class in this project.
filters() { # PROJECT OPTION GROUP...
    local group class
    for group in "${@:3}"; do
        for class in ${classes[$1 $group]:-}; do echo "$2" "$class"; done
    done
}

prerequisites() { need_dotnet && need_nghttp2 && need_program xz xz-utils; }

# The analyzers make a build half as long again, so only the gate runs them.
build() {
    local target targets=("${projects[@]/#/tests/}") options=(-p:RunAnalyzers=false) status=0
    ! checks_form || targets=(KvOperator.sln) options=()
    for target in "${targets[@]}"; do
        dotnet build "$target" -c Release -v q --nologo -p:RestoreLockedMode=true "${options[@]}" || { status=1; break; }
    done
    dotnet build-server shutdown --vbcscompiler > /dev/null
    [ "$status" = 0 ] && group_classes
}

run_quick_tests() { # GROUP...
    local project chosen
    for project in "${projects[@]}"; do
        chosen=$(filters "$project" -class "$@")
        [ -z "$chosen" ] || phase "$project, quick" run_tests "$project" $chosen
    done
}

parse_arguments "$@"
scratch=$PWD/artifacts/test-results # the report of each test program and the log of each background job
rm -rf "$scratch"
mkdir -p "$scratch"
trap stop_jobs EXIT
seeds=${KV_FIRST_SEED:+"seeds start at $KV_FIRST_SEED; to repeat this run, set KV_FIRST_SEED=$KV_FIRST_SEED"}
[ -z "$seeds" ] || say "$seeds"

if step "prerequisites" prerequisites; then
    if [ "$tier" != quick ] && { selected Kv.Interop.Tests || selected Kv.Operator.Tests; }; then
        source tests/gate.sh
        run_gate && [ "$tier" != gate ] && run_beyond_gate
    else
        step "build" build && run_quick_tests quick simulated
        [ "$tier" != quick ] || say "this was the quick tier; a change must also pass tests/run.sh --gate"
    fi
fi

print_times
[ -z "$seeds" ] || say "$seeds"
finish
