# Chooses the tests of a phase by their names, and remembers which have failed. Sourced by run.sh.
#
# The folder of failures has a file PHASE@FIRST-SEED@SEED for each phase that has failed with these seeds. A line is the
# name of a test. If the phase was interrupted or failed outside a test, the lines are the patterns that it was to run.
# An empty file PHASE.unreached says that a run stopped before this phase.

failures=$PWD/artifacts/test-failures
mapfile -t all_projects < <(basename -s .csproj tests/*.Tests/*.Tests.csproj)
declare -A listings=() # what a test program has listed, for each filter
wanted=()              # each of these patterns must match a test that ran

is_among() { [[ " ${*:2} " == *" $1 "* ]]; }

# Combines the caller's projects and filters. A filter that starts with a project's name needs no other project built.
choose_patterns() {
    local project filter
    for filter in "${filters[@]:-}"; do
        if is_among "${filter%%.Tests*}.Tests" "${all_projects[@]}"; then
            patterns+=("$filter*")
        else
            for project in "${projects[@]:-}"; do patterns+=("$project*${filter:+$filter*}"); done
        fi
        [ -z "$filter" ] || wanted+=("*$filter*")
    done
    is_whole || [ "${#wanted[@]}" -gt 0 ] || wanted=("${patterns[@]}")
}

is_whole() { is_among '*' "${patterns[@]}"; }

matches() { # NAME
    local pattern
    for pattern in "${patterns[@]}"; do [[ $1 != $pattern ]] || return 0; done
    return 1
}

may_match_in() { [[ " ${patterns[*]}" == *" *"* || " ${patterns[*]}" == *" $1"* ]]; } # PROJECT

# Leaves the matching tests in `chosen`, and fails if there are none.
choose_tests() { # PROJECT FILTER...
    local method listed
    chosen=()
    may_match_in "$1" && need_built "$1" || return
    if [ -z "${listings[$*]+known}" ]; then
        listed=$(dotnet "artifacts/bin/$1/release/$1.dll" -noLogo -noColor -list methods "${@:2}") ||
            { echo "$listed"; fail "list the tests of $1"; return 1; }
        listings[$*]=$listed
    fi
    for method in $(grep '^Kv\.' <<< "${listings[$*]}"); do ! matches "$method" || chosen+=("$method"); done
    [ "${#chosen[@]}" -gt 0 ]
}

run_chosen() { # PROJECT OPTION...
    local known=${#failed_names[@]}
    timed "$phase, $1" run_tests "$@" $(printf -- '-method %s ' "${chosen[@]}")
    [ "${#failed_names[@]}" != "$known" ] || check_that_chosen_ran
}

check_that_chosen_ran() {
    local method missing=()
    for method in "${chosen[@]}"; do [ -n "${outcomes[$method]:-}" ] || missing+=("$method"); done
    [ "${#missing[@]}" = 0 ] || fail "${#missing[@]} tests did not run, such as ${missing[0]}"
}

# A filter leaves out the phases that have no tests, unless they were named.
wants_checks() { is_whole || [ "$mode" = phase ] || [ "$mode" = failed ]; }

check() { wants_checks && step "$phase" interruptibly "$@"; } # COMMAND...

seed_settings() { echo ${KV_FIRST_SEED:+KV_FIRST_SEED=$KV_FIRST_SEED} ${KV_SEED:+KV_SEED=$KV_SEED}; }

run_phase() {
    local file=$failures/$phase@${KV_FIRST_SEED:-}@${KV_SEED:-} known=${#failed_names[@]} name left=() earlier=()
    [ ! -e "$file" ] || mapfile -t earlier < "$file"
    ! is_whole || rm -f "$failures/$phase.unreached"
    printf '%s\n' "${patterns[@]}" >> "$file"
    "phase_${phase//-/_}"
    for name in "${earlier[@]}"; do matches "$name" || left+=("$name"); done
    for name in "${failed_names[@]:known}"; do
        if [ -n "${causes[$name]+of a test}" ]; then left+=("$name"); else left+=("${patterns[@]}"); fi
    done
    # A machine that cannot run a phase could never clear its failure.
    ! is_among "prepare machine" "${failed_names[@]:known}" || left=("${earlier[@]}")
    if [ "${#left[@]}" = 0 ]; then rm -f "$file"; else printf '%s\n' "${left[@]}" | sort -u > "$file"; fi
}

phases_with_file() { # SUFFIX
    local name
    for name in $(phases_of all); do ! compgen -G "$failures/$name$1" > /dev/null || echo "$name"; done
}

failed_phases() { phases_with_file '@*'; }

repeat_failures() {
    local file patterns
    local -x KV_FIRST_SEED KV_SEED
    for file in "$failures/$phase"@*; do
        IFS=@ read -r _ KV_FIRST_SEED KV_SEED <<< "${file##*/}"
        mapfile -t patterns < "$file"
        wanted+=($(grep -vF "*" "$file"))
        run_phase
    done
}

# A mistyped name, or marks that leave a test out of every phase, must not look like a success.
check_that_all_ran() {
    local project pattern name filter=()
    for pattern in "${wanted[@]}"; do
        for name in "${!outcomes[@]}"; do [[ $name != $pattern || $name != Kv.* ]] || continue 2; done
        fail "no test of these phases is named $pattern"
    done
    case $mode in
        gate) filter=("${in_gate[@]}") ;;
        all) ;;
        *) return ;;
    esac
    for project in "${all_projects[@]}"; do choose_tests "$project" "${filter[@]}" && check_that_chosen_ran; done
}
