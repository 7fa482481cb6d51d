# Times the steps of a test run, and runs some of them in the background. Sourced by run.sh.

times=()
declare -A background=() # the process ID of each background job

clock() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }

timed() { # NAME COMMAND...
    local start=$SECONDS status=0
    say "$1"
    "${@:2}" || status=$?
    times+=("$(clock $((SECONDS - start))) $1")
    say "$1 took $(clock $((SECONDS - start)))"
    return "$status"
}

# A step is not a test, so it counts only if it fails.
step() { # NAME COMMAND...
    timed "$@" || { fail "$1"; return 1; }
}

# Does nothing if the job has been started.
start_job() { # JOB COMMAND...
    [ -z "${background[$1]:-}" ] || return 0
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

print_times() {
    say "times in minutes and seconds"
    printf '   %s\n' "${times[@]}" "$(clock "$SECONDS") in total"
}
