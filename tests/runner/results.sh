# Runs test programs and counts their test methods. Sourced by run.sh, which sets scratch, wrap, hang_seconds
# and project_seconds_max.
#
# A failure is final unless it is known to be harmless, because a second try can hide a lost write. A test is run once
# more only if each of its failures starts with a message in `retryable` and contains nothing in `unsafe`. If it then
# passes, it is reported as FLAKY. More than three flaky tests fail the run.

flaky_max=3
slowest_count=20

# A busy machine causes these: the operator did not finish a step in time, or the etcd to compare with did not start.
retryable='^[a-z0-9-]+ did not come to |^System\.InvalidOperationException : etcd [0-9.]+ does not serve\.'

# A timeout can also be the result of a crash or of damaged data. The messages above include logs and pod statuses.
# Exit codes 137 and 143 mean that the process was stopped from outside.
unsafe='and lost|lost (a )?write|lineariz|diverge|hash(es)? (mismatch|differ)|corrupt|invariant|unhandled exception'
unsafe+='|panic|OOMKilled|CrashLoop|level[^a-z]{1,8}fatal|segmentation fault|stack overflow|out ?of ?memory'
exit_codes='(exit ?code|(exited|ended|ends) with( code)?)[^a-z0-9]{1,8}[0-9]+'
harmless_exit_codes='[^0-9](0|137|143)$'

declare -A outcomes=() # Pass, Fail or Skip for each test method and each step
declare -A causes=()   # the start of each failed test's message
failed_names=()        # each failure, in order
flaky=()
run_count=0

say() { printf '== %s\n' "$*"; }

# A method can have many rows and run in several phases. One failure decides, and a skip counts only if nothing ran.
record() { # NAME OUTCOME
    case ${outcomes[$1]:-Skip}:$2 in
        Skip:* | *:Fail) outcomes[$1]=$2 ;;
    esac
}

fail() { # NAME
    say "FAILED: $1"
    record "$1" Fail
    failed_names+=("$1")
}

# Writes the results to REPORT.xml, the output to REPORT.out and the exit code to REPORT.code. A test that runs for
# hang_seconds ends the program; see HangWatch.cs. A skipped test fails, because each run must be the same.
execute() { # REPORT PROJECT FILTER...
    rm -f "$1.xml" "$1.code"
    # Bash ignores SIGINT in a job, and the tests' servers must not inherit that.
    KV_HANG_SECONDS=$hang_seconds env --default-signal=INT,QUIT timeout --kill-after 30 "$project_seconds_max" \
        "${wrap[@]}" dotnet "artifacts/bin/$2/release/$2.dll" -noLogo -noColor -failSkips "${@:3}" \
        -result-xml "$1.xml" < /dev/null 2>&1 | tee "$1.out" | grep -a --line-buffered -v '^ *$'
    echo "${PIPESTATUS[0]}" > "$1.code"
}

# Prints a line for each row of each test: outcome, method, seconds, and for a failure its message and output.
rows() { # REPORT
    tr '\n\r' '  ' < "$1.xml" | sed -E 's/<test (id|name)=/\n&/g; s/&quot;/"/g' | awk '
        function attribute(name) {
            if (!match($0, " " name "=\"[^\"]*\"")) return "unknown"
            return substr($0, RSTART + length(name) + 3, RLENGTH - length(name) - 4)
        }
        NR > 1 {
            outcome = attribute("result")
            text = ""
            if (outcome == "NotRun") outcome = "Skip"
            if (outcome != "Pass" && outcome != "Skip") {
                outcome = "Fail"
                start = index($0, "<message>")
                text = start ? substr($0, start + 9) " " substr($0, 1, start) : $0
                sub(/^<!\[CDATA\[/, "", text)
            }
            print outcome, attribute("type") "." attribute("method"), attribute("time"), text
        }'
}

may_retry() { # FAILURES, one on each line
    ! grep -aqvE "$retryable" <<< "$1" &&
        ! grep -aqiE "$unsafe" <<< "$1" &&
        [ -z "$(grep -aoiE "$exit_codes" <<< "$1" | grep -vE "$harmless_exit_codes")" ]
}

passes_alone() { # PROJECT METHOD
    local report=$scratch/retry
    interruptibly execute "$report" "$1" -method "$2"
    [ "$(< "$report.code")" = 0 ] && [ "$(rows "$report" | cut -d' ' -f1 | sort -u)" = Pass ]
}

judge_failure() { # PROJECT METHOD FAILURES
    local start=${3:0:3000}
    causes[$2]=$(tr -s ' \n' ' ' <<< "${start%%</message>*}")
    if ! may_retry "$3"; then
        fail "$2"
    elif [ "${#flaky[@]}" -ge "$flaky_max" ]; then
        say "$flaky_max tests were flaky already, so $2 is not run again"
        fail "$2"
    elif passes_alone "$1" "$2"; then
        echo "FLAKY $2"
        flaky+=("$2")
        record "$2" Pass
    else
        fail "$2"
    fi
}

count_results() { # REPORT PROJECT
    local report=$1 project=$2 outcome method hung
    if hung=$(sed -nE 's/^== hung after [0-9:]+: //p' "$report.out") && [ -n "$hung" ]; then
        fail "$hung hung, so $project has no results"
        return
    fi
    if [ ! -s "$report.xml" ] || ! rows "$report" > "$report.rows" || [ ! -s "$report.rows" ]; then
        fail "$project ended without results"
        return
    fi
    # Errors are failures outside of a test, such as an unhandled exception on another thread.
    grep -aqE '<assembly [^>]* errors="0"' "$report.xml" || fail "$project had errors outside of its tests"
    case $(< "$report.code"):$(grep -ac '^Fail ' "$report.rows") in
        0:* | 1:[1-9]*) ;;
        *) fail "$project exited with $(< "$report.code")" ;;
    esac
    cut -d' ' -f2,3 "$report.rows" >> "$scratch/durations"
    while read -r outcome method; do
        if [ "$outcome" = Fail ]; then
            judge_failure "$project" "$method" "$(grep -aF "Fail $method " "$report.rows" | cut -d' ' -f4-)"
        else
            record "$method" "$outcome"
        fi
    done < <(cut -d' ' -f1,2 "$report.rows" | sort -u)
}

run_tests() { # PROJECT FILTER...
    local report=$scratch/$((++run_count))-$1
    interruptibly execute "$report" "$@"
    count_results "$report" "$1"
}

# "dotnet test" writes a report for each test program, but has only one exit code for all of them.
count_quick_reports() {
    local file project report
    for file in "$quick_reports"/*.xunit.xml; do
        [ -f "$file" ] || continue
        grep -aq '<test ' "$file" || continue # a project without quick tests
        project=$(grep -aoE -m 1 'Kv\.[A-Za-z]+\.Tests\.dll' "$file" | head -n 1)
        report=$scratch/$((++run_count))-${project%.dll}
        cp "$file" "$report.xml"
        : > "$report.out"
        echo 0 > "$report.code"
        count_results "$report" "${project%.dll}"
    done
    [ "$(< "$quick_reports/exit-code")" = 0 ] || fail "dotnet test"
}

names_with() { # OUTCOME
    local name
    for name in "${!outcomes[@]}"; do
        [ "${outcomes[$name]}" != "$1" ] || echo "$name"
    done | sort
}

# A method with many rows counts with their sum. Tests that run side by side each count in full.
print_slowest() {
    [ -s "$scratch/durations" ] || return 0
    say "the slowest tests, in seconds"
    awk '{ sum[$1] += $2 } END { for (name in sum) printf "%7.1f %s\n", sum[name], name }' "$scratch/durations" |
        LC_ALL=C sort -rn | sed -n "1,${slowest_count}p"
}

# Prints the last lines of the run; fails if the run did.
finish() {
    local failed name
    failed=$(names_with Fail | wc -l)
    names_with Skip | sed 's/^/== skipped: /'
    for name in "${flaky[@]}"; do printf '== flaky: %s\n   %s\n' "$name" "${causes[$name]:0:900}"; done
    while read -r name; do
        echo "== failed: $name"
        [ -z "${causes[$name]:-}" ] || echo "   ${causes[$name]:0:900}"
    done < <(names_with Fail)
    echo "$(names_with Pass | wc -l) passed, $failed failed"
    [ "$failed" -eq 0 ]
}
