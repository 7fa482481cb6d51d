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

# The compiler and most programs that the tests start end before profile-guided optimization pays off, and
# compile faster if their code is not mapped twice.
# Threads that spin while they wait take the CPU from the other programs of a test.
export DOTNET_TieredPGO=0 DOTNET_EnableWriteXorExecute=0 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0

hang_seconds=${KV_HANG_SECONDS:-720} # a test that takes this long counts as hung
project_seconds_max=2700 # the limit for a whole test program
wrap=()                  # command that wraps each test run
tier=quick               # quick, gate, all, or named for the projects on the command line
projects=()
declare -A quick_classes=() # for each project

usage() { sed -n '2,/^set /s/^# \?//p' tests/run.sh; }

refuse() {
    echo "$*" >&2
    usage >&2
    exit 2
}

all_projects() { basename -s .csproj tests/*.Tests/*.Tests.csproj; }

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
                    refuse "$argument is neither an option nor a test project:" $(all_projects)
                choose_tier named
                selected "$argument" || projects+=("$argument")
                ;;
        esac
    done
    case $tier in
        quick) projects=(Kv.Node.Tests Kv.Operator.Tests Kv.Simulation.Tests) ;;
        gate | all) mapfile -t projects < <(all_projects) ;;
    esac
}

selected() { [[ " ${projects[*]} " == *" $1 "* ]]; }

checks_form() { [[ $tier == gate || $tier == all ]]; }

# Whether a test class is in the quick tier. Such a class needs no other program.
is_quick() {
    [[ $1 != Kv.Node.Tests.* && $1 != Kv.Simulation.Tests.* ]] || return 0
    case ${1#Kv.Operator.Tests.} in
        Kv.* | Reconciling.ArgoHealthTests | Reconciling.ExposureTests) return 1 ;;
        Kubernetes.EndToEndTests | Objects.ResumeTests) return 1 ;;
        Planning.* | Reconciling.* | Kubernetes.* | Members.* | Objects.* | Snapshots.* | Trust.* | Api.CrdTests) ;;
        Commands.RerunTests | Docs.ApiReferenceTests | Docs.LinkTests | Hosting.Cluster*Tests) ;;
        *) return 1 ;;
    esac
}

list_tests() { # PROJECT classes|methods FILTER...
    dotnet "artifacts/bin/$1/release/$1.dll" -noLogo -noColor -list "${@:2}" | grep '^Kv\.'
}

find_quick_classes() {
    local project class found
    for project in "${projects[@]}"; do
        found=$(list_tests "$project" classes) || { echo "$project cannot list its tests."; return 1; }
        for class in $found; do ! is_quick "$class" || quick_classes[$project]+=" $class"; done
    done
}

# Prints OPTION before each quick class of the project.
quick_filters() { # PROJECT OPTION
    local class
    for class in ${quick_classes[$1]:-}; do echo "$2" "$class"; done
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
    [ "$status" = 0 ] && find_quick_classes
}

# Whether slow tests run only their first seeds; see SeedsAttribute.cs. --all then runs them in full after the gate.
has_few_seeds() { [[ $tier != named && -z ${KV_FIRST_SEED:-} ]]; }

run_quick_tests() {
    local project chosen few_seeds=0
    ! has_few_seeds || few_seeds=1
    for project in "${projects[@]}"; do
        chosen=$(quick_filters "$project" -class)
        [ -z "$chosen" ] || KV_FEW_SEEDS=$few_seeds phase "$project, in process" run_tests "$project" $chosen
    done
}

# Two runs would build into the same folders, and overwrite each other's results.
claim_checkout() {
    local other
    if other=$(cat "$scratch/pid" 2> /dev/null) && grep -qsa run.sh "/proc/$other/cmdline"; then
        echo "Another test run (process $other) is using this checkout. Wait for it, or use another clone." >&2
        return 1
    fi
    rm -rf "$scratch" && mkdir -p "$scratch" && echo $$ > "$scratch/pid" && return
    echo "Cannot write to $scratch. If root ran the tests here before, delete the folder artifacts." >&2
    return 1
}

parse_arguments "$@"
scratch=$PWD/artifacts/test-results # the report of each test program and the log of each background job
[[ $hang_seconds =~ ^[1-9][0-9]*$ ]] || refuse "KV_HANG_SECONDS must be a number of seconds, not $hang_seconds."
claim_checkout || exit 1
trap stop_jobs EXIT
trap 'exit 130' INT
seeds=${KV_FIRST_SEED:+"seeds start at $KV_FIRST_SEED; to repeat this run, set KV_FIRST_SEED=$KV_FIRST_SEED"}
[ -z "$seeds" ] || say "$seeds"

if step "prerequisites" prerequisites; then
    if [ "$tier" != quick ] && { selected Kv.Interop.Tests || selected Kv.Operator.Tests; }; then
        source tests/gate.sh
        run_gate && [ "$tier" != gate ] && run_beyond_gate
    else
        step "build" build && run_quick_tests
        [ "$tier" != quick ] || say "this was the quick tier; a change must also pass tests/run.sh --gate"
    fi
fi

print_times
[ -z "$seeds" ] || say "$seeds"
finish
