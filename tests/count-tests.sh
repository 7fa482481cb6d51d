# Runs test executables and counts their results. Sourced by run.sh, which sets scratch, wrap and project_seconds_max.
#
# A test that fails is run once more by itself (a theory with all its rows). If it then passes, it is reported as FLAKY
# with the output of its failure. More than three flaky tests fail the run.

flaky_max=3
reruns_max=10 # with more failed tests in one project the cause is not chance

passed=0
failed=0
flaky=()

say() { printf '== %s\n' "$*"; }

execute() { # PROJECT FILTER...
    timeout "$project_seconds_max" \
        "${wrap[@]}" dotnet "artifacts/bin/$1/release/$1.dll" -noLogo -noColor "${@:2}" < /dev/null 2>&1
}

# The numbers of "Total: 5, Errors: 0, Failed: 1, Skipped: 0, Not Run: 0".
summary() { # LOG
    sed -nE 's/.*Total: ([0-9]+), Errors: ([0-9]+), Failed: ([0-9]+), Skipped: ([0-9]+), Not Run: ([0-9]+).*/\1 \2 \3 \4 \5/p' \
        "$1" | tail -n 1
}

# One line for each failed test or row of a theory: the name of its method.
failures() { sed -nE 's/^    ([[:alnum:]_.+]+)([(<].*)? \[FAIL\]$/\1/p' "$1"; }

failure_output() { # LOG METHOD
    awk -v method="$2" '
        /^ ? ? ? ?[^ ]/ { name = $1; sub(/[(<].*/, "", name); shown = name == method && / \[FAIL\]$/ }
        shown && NF' "$1"
}

passes_alone() { # PROJECT METHOD
    local log=$scratch/rerun
    execute "$1" -method "$2" > "$log" && [[ $(summary "$log") =~ ^[1-9][0-9]*\ 0\ 0\ 0\ 0$ ]]
}

rerun_failures() { # PROJECT LOG
    local methods method rows
    mapfile -t methods < <(failures "$2" | sort -u)
    [ "${#methods[@]}" -le "$reruns_max" ] || return 0
    for method in "${methods[@]}"; do
        if ! passes_alone "$1" "$method"; then
            say "$method FAILED again by itself"
            continue
        fi
        echo "FLAKY $method"
        failure_output "$2" "$method"
        rows=$(failures "$2" | grep -cxF "$method")
        passed=$((passed + rows))
        failed=$((failed - rows))
        flaky+=("$method")
    done
}

run_tests() { # PROJECT FILTER...
    local log=$scratch/tests code=0
    say "$*"
    execute "$@" | tee "$log" | grep --line-buffered -v '^ *$' || code=$?
    count_results "$1" "$log" "$code"
}

count_results() { # PROJECT LOG EXIT-CODE
    local project=$1 log=$2 code=$3 total errors wrong skipped unrun
    read -r total errors wrong skipped unrun < <(summary "$log")
    if [ -z "${total:-}" ]; then
        say "$project ended without a summary"
        failed=$((failed + 1))
        return
    fi
    passed=$((passed + total - wrong - skipped - unrun))
    failed=$((failed + wrong + errors))
    if [ "$code" -ne 0 ] && [ "$((wrong + errors))" -eq 0 ]; then
        say "$project exited with $code"
        failed=$((failed + 1))
    fi
    [ "$wrong" -eq 0 ] || rerun_failures "$project" "$log"
}

# Prints the last line of the run; fails if the run did.
finish() {
    [ "${#flaky[@]}" -eq 0 ] || say "${#flaky[@]} flaky, $flaky_max allowed: ${flaky[*]}"
    if [ "${#flaky[@]}" -gt "$flaky_max" ]; then
        passed=$((passed - ${#flaky[@]}))
        failed=$((failed + ${#flaky[@]}))
    fi
    echo "$passed passed, $failed failed"
    [ "$failed" -eq 0 ]
}
