# Chooses the tests of a phase by their names, and remembers which have failed. Sourced by run.sh.
#
# The folder of failures has a file PHASE@FIRST-SEED@SEED for each phase that has failed with these seeds. A line is the
# name of a test. If the phase failed outside a test, the lines are the patterns that it was to run.

failures=$PWD/artifacts/test-failures
mapfile -t all_projects < <(basename -s .csproj tests/*.Tests/*.Tests.csproj)
declare -A listings=() # what a test program has listed, for each filter
chosen_count=0

is_among() { [[ " ${*:2} " == *" $1 "* ]]; }

# Combines the caller's projects and filters. A filter that starts with a project's name needs no other project built.
choose_patterns() {
    local project filter
    [ "${#projects[@]}${#filters[@]}" != 00 ] || { patterns=('*'); return; }
    [ "${#projects[@]}" != 0 ] || projects=("${all_projects[@]}")
    for filter in "${filters[@]:-}"; do
        if is_among "${filter%%.Tests*}.Tests" "${all_projects[@]}"; then
            patterns+=("$filter*")
        else
            for project in "${projects[@]}"; do patterns+=("$project*${filter:+$filter*}"); done
        fi
    done
}

is_whole() { is_among '*' "${patterns[@]}"; }

matches() { # NAME
    local pattern
    for pattern in "${patterns[@]}"; do [[ $1 != $pattern ]] || return 0; done
    return 1
}

may_match_in() { is_whole || [[ " ${patterns[*]}" == *" $1"* ]]; } # PROJECT

# Leaves the matching tests in `chosen`, and fails if there are none.
choose_tests() { # PROJECT FILTER...
    local method
    chosen=()
    may_match_in "$1" && need_built "$1" || return
    if [ -z "${listings[$*]+known}" ]; then
        listings[$*]=$(dotnet "artifacts/bin/$1/release/$1.dll" -noLogo -noColor -list methods "${@:2}") ||
            { echo "${listings[$*]}"; fail "list the tests of $1"; return 1; }
    fi
    for method in $(grep '^Kv\.' <<< "${listings[$*]}"); do ! matches "$method" || chosen+=("$method"); done
    chosen_count=$((chosen_count + ${#chosen[@]}))
    [ "${#chosen[@]}" -gt 0 ]
}

run_chosen() { # PROJECT OPTION...
    timed "$phase, $1" run_tests "$@" $(printf -- '-method %s ' "${chosen[@]}")
}

# Runs a phase that has no tests, unless the run is only for certain tests.
check() { # COMMAND...
    is_whole || return 0
    chosen_count=$((chosen_count + 1))
    step "$phase" interruptibly "$@"
}

seed_settings() { echo ${KV_FIRST_SEED:+KV_FIRST_SEED=$KV_FIRST_SEED} ${KV_SEED:+KV_SEED=$KV_SEED}; }

run_phase() {
    local file=$failures/$phase@${KV_FIRST_SEED:-}@${KV_SEED:-} known=${#failed_names[@]} name left=()
    "phase_${phase//-/_}"
    [ ! -e "$file" ] || while read -r name; do matches "$name" || left+=("$name"); done < "$file"
    for name in "${failed_names[@]:known}"; do
        if [ -n "${causes[$name]+of a test}" ]; then left+=("$name"); else left+=("${patterns[@]}"); fi
    done
    if [ "${#left[@]}" = 0 ]; then rm -f "$file"; else printf '%s\n' "${left[@]}" | sort -u > "$file"; fi
}

failed_phases() {
    local name
    for name in $(phases_of all); do ! compgen -G "$failures/$name@*" > /dev/null || echo "$name"; done
}

repeat_failures() {
    local file patterns
    local -x KV_FIRST_SEED KV_SEED
    for file in "$failures/$phase"@*; do
        IFS=@ read -r _ KV_FIRST_SEED KV_SEED <<< "${file##*/}"
        mapfile -t patterns < "$file"
        run_phase
    done
}

# A mistyped name, or marks that leave a test out of every phase, must not look like a success.
check_that_all_ran() {
    local project method missing=() filter=()
    [ "$chosen_count" -gt 0 ] || { fail "no test of these phases has such a name"; return; }
    case $mode in
        gate) filter=("${in_gate[@]}") ;;
        all) ;;
        *) return ;;
    esac
    for project in "${all_projects[@]}"; do
        choose_tests "$project" "${filter[@]}"
        for method in "${chosen[@]}"; do [ -n "${outcomes[$method]:-}" ] || missing+=("$method"); done
    done
    [ "${#missing[@]}" = 0 ] || fail "${#missing[@]} tests did not run, such as ${missing[0]}"
}
