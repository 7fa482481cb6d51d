# Times the phases of a test run, and runs some of them in the background. Sourced by run.sh after count-tests.sh.

times=()
declare -A background=() # the process ID of each background job

clock() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }

phase() { # NAME COMMAND...
    local start=$SECONDS status=0
    say "$1"
    "${@:2}" || status=$?
    times+=("$(clock $((SECONDS - start))) $1")
    say "$1 took $(clock $((SECONDS - start)))"
    return "$status"
}

# A step is a phase that is not a test. It counts only if it fails.
step() { # NAME COMMAND...
    phase "$@" || { fail "$1"; return 1; }
}

start_job() { # JOB COMMAND...
    (
        start=$SECONDS
        "${@:2}"
        status=$?
        echo $((SECONDS - start)) > "$scratch/$1.seconds"
        exit "$status"
    ) > "$scratch/$1.log" 2>&1 < /dev/null &
    background[$1]=$!
}

# Waits for a job and returns its status. Prints its output if it failed.
await_job() { # JOB
    local status=0
    wait "${background[$1]}" || { status=$?; cat "$scratch/$1.log"; }
    unset "background[$1]"
    [ ! -s "$scratch/$1.seconds" ] || times+=("$(clock "$(< "$scratch/$1.seconds")") $1, in the background")
    return "$status"
}

stop_tree() { # PID
    local child children
    children=$(cat /proc/"$1"/task/*/children 2> /dev/null)
    kill "$1" 2> /dev/null
    for child in $children; do stop_tree "$child"; done
}

stop_jobs() {
    local pid
    for pid in $(jobs -pr); do stop_tree "$pid"; done
}

print_times() {
    say "times in minutes and seconds"
    printf '   %s\n' "${times[@]}" "$(clock "$SECONDS") in total"
}
