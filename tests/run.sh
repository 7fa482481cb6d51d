#!/usr/bin/env bash
# Builds and runs the tests, in phases. The first phase that fails ends the run.
#
#   tests/run.sh                  the quick tier, as in "dotnet test"; needs only the .NET SDK, and no root
#   tests/run.sh --gate           the gate, which every change must pass
#   tests/run.sh --all            every phase
#   tests/run.sh --phase A,B      the named phases; --list shows them all
#   tests/run.sh --failed         the tests and checks that have failed in this checkout, and not passed since
#
# These choose tests from every phase, or narrow --gate or --phase:
#
#   --filter TEXT                 the tests whose full name contains the text, in the same case; can be repeated
#   Kv.Node.Tests                 the tests of the named projects
#
# Further options:
#
#   --keep-going                  runs the later phases after a failure
#   --fresh-seeds                 gives seeded tests new seeds
#   --quick-reports FOLDER        counts the reports of a "dotnet test" instead of running the quick tier; see .ci/run
#
# Tests of whole programs need Debian, root and micromamba, and install missing packages.
# The last line of output counts test methods. The exit code is not 0 if anything failed.
set -uo pipefail
cd "$(dirname "$0")/.."

source tests/tools/prerequisites.sh
for part in processes results steps needs selection phases; do source "tests/runner/$part.sh"; done

# The compiler and most programs that the tests start end before profile-guided optimization pays off, and
# compile faster if their code is not mapped twice.
# Threads that spin while they wait take the CPU from the other programs of a test.
export DOTNET_TieredPGO=0 DOTNET_EnableWriteXorExecute=0 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0

scratch=$PWD/artifacts/test-results   # the report of each test program and the log of each background job
hang_seconds=${KV_HANG_SECONDS:-1200} # a test that takes this long counts as hung
project_seconds_max=5400              # the limit for a whole test program
wrap=()                               # the command that wraps each test program
mode=                                 # quick, gate, all, phase or failed
quick_reports=                        # the folder with the reports of "dotnet test", if that has run the quick tier
keep_going=no
plan=()     # the phases to run
patterns=() # a test runs if its full name matches one of these

usage() { sed -n '2,/^set /s/^# \?//p' tests/run.sh; }

refuse() {
    printf '%s\nSee tests/run.sh --help.\n' "$*" >&2
    exit 2
}

choose_mode() {
    [[ ${mode:-$1} == "$1" ]] || refuse "Give only one of --gate, --all, --phase and --failed."
    mode=$1
}

parse_arguments() {
    local named=() filters=() projects=() name
    while [ $# -gt 0 ]; do
        case $1 in
            --phase=* | --filter=*) set -- "${1%%=*}" "${1#*=}" "${@:2}"; continue ;;
            --gate | --all | --failed) choose_mode "${1#--}" ;;
            --phase)
                [[ ${2:-} =~ ^[a-z][a-z0-9,-]*$ ]] || refuse "--phase needs one or more of:" $(phases_of all)
                choose_mode phase
                named+=(${2//,/ })
                shift
                ;;
            --filter)
                [[ ${2:-} =~ ^[A-Za-z0-9_.*]+$ ]] ||
                    refuse "--filter needs a part of a test's name, such as FlagTableTests, without its arguments."
                filters+=("$2")
                shift
                ;;
            --keep-going) keep_going=yes ;;
            --quick-reports)
                [ -f "${2:-}/exit-code" ] || refuse "--quick-reports needs the folder that .ci/run writes."
                quick_reports=$2
                shift
                ;;
            # Tests multiply a seed by up to 1,000, and the product must fit in 32 bits.
            --fresh-seeds) export KV_FIRST_SEED=$(((RANDOM * 32768 + RANDOM) % 1000000 + 2000)) ;;
            --list) echo "$phase_table"; exit ;;
            -h | --help) usage; exit ;;
            *)
                name=$(basename -- "$1")
                is_among "$name" "${all_projects[@]}" ||
                    refuse "$1 is neither an option nor a test project: ${all_projects[*]}"
                projects+=("$name")
                ;;
        esac
        shift
    done
    for name in "${named[@]}"; do
        is_among "$name" $(phases_of all) || refuse "There is no phase $name. The phases are:" $(phases_of all)
    done
    choose_patterns
    case ${mode:=$(is_whole && echo quick || echo all)} in
        phase) for name in $(phases_of all); do ! is_among "$name" "${named[@]}" || plan+=("$name"); done ;;
        failed)
            is_whole && [ -z "$(seed_settings)" ] ||
                refuse "--failed repeats tests with their own seeds, so it takes no filter, project or seed."
            plan=($(failed_phases))
            ;;
        *) plan=($(phases_of "$mode")) ;;
    esac
}

check_variables() {
    local name
    [[ $hang_seconds =~ ^[1-9][0-9]*$ ]] || refuse "KV_HANG_SECONDS must be a number of seconds, not $hang_seconds."
    for name in KV_SEED KV_FIRST_SEED; do
        [[ ${!name:-1} =~ ^[0-9]+$ ]] || refuse "$name must be a number, not ${!name}."
    done
}

# Two runs would build into the same folders, and overwrite each other's results.
claim_checkout() {
    local other
    if other=$(cat "$scratch/pid" 2> /dev/null) && [ "$other" != $$ ] &&
        grep -qsa run.sh "/proc/$other/cmdline"; then
        echo "Another test run (process $other) is using this checkout. Wait for it, or use another clone." >&2
        return 1
    fi
    rm -rf "$scratch" && mkdir -p "$scratch" "$failures" && echo $$ > "$scratch/pid" && return
    echo "Cannot write to $scratch. If root ran the tests here before, delete the folder artifacts." >&2
    return 1
}

run_plan() {
    local phase
    [ "$mode" = failed ] || ! is_whole || for phase in "${plan[@]}"; do touch "$failures/$phase.unreached"; done
    [ -z "$quick_reports" ] || count_quick_reports
    [[ $keep_going == yes || ${#failed_names[@]} == 0 ]] || return 0
    for phase in "${plan[@]}"; do
        if [ "$mode" = failed ]; then repeat_failures; else run_phase; fi
        [[ $keep_going == yes || ${#failed_names[@]} == 0 ]] || return 0
    done
    [ "${#failed_names[@]}" != 0 ] || check_that_all_ran
}

advise() {
    local unreached
    unreached=$(phases_with_file .unreached | paste -sd,)
    [ -z "$(seed_settings)" ] || say "to get these seeds again, set" $(seed_settings)
    [ -z "$unreached" ] || say "phases that this or an earlier run has not reached: --phase $unreached"
    [ -z "$(failed_phases)" ] || say "tests/run.sh --failed repeats the failures recorded for:" $(failed_phases)
    [ "$mode" != quick ] || say "this was the quick tier; a change must also pass tests/run.sh --gate"
}

check_variables
parse_arguments "$@"
[ "${#plan[@]}" -gt 0 ] || { echo "No failure is recorded, so there is nothing to repeat."; advise; exit; }
claim_checkout || exit 1
own_processes
[ -z "$(seed_settings)" ] || say "the seeds of this run:" $(seed_settings)
need sdk && start_ahead && run_plan
finish_installing
print_times
print_slowest
advise
finish
