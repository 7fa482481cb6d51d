# Ends every process that a run has started, however the run ends. Sourced by run.sh.
#
# Servers leave their parent and their session, and pods get a new environment. But every process inherits its limits,
# and Linux does not enforce the limit on file locks. So a run sets that limit to a number of its own, as a mark.

grace_seconds=20 # the real cluster needs this time to delete its cgroups and its folder

marked_processes() { # MARK OWNER
    local file pid
    for file in $(grep -lsE "^Max file locks +$1 " /proc/[0-9]*/limits); do
        pid=${file//[^0-9]/}
        [ "$pid" = "$2" ] || ! is_alive "$pid" || echo "$pid"
    done
}

is_alive() { grep -qsE '^State:\s+[^ZX[:space:]]' "/proc/$1/status"; }

end_marked_processes() { # MARK OWNER
    local pids start=$SECONDS
    pids=$(marked_processes "$@")
    kill -TERM $pids
    kill -CONT $pids
    while pids=$(marked_processes "$@") && [ -n "$pids" ] && ((SECONDS - start < 2 * grace_seconds)); do
        ((SECONDS - start < grace_seconds)) || kill -KILL $pids
        sleep 0.2
    done
}

# Waits until the owner asks for the cleanup, or has been killed.
guard() { # MARK OWNER
    local status
    trap "" TERM # from the guard of a run that has started this one
    while is_alive "$2"; do
        read -rt 1
        status=$?
        [ "$status" -gt 128 ] || break # anything but a timeout
    done
    end_marked_processes "$@"
}

# The guard has no mark, and a session of its own, so that it outlives a signal to the run's process group.
own_processes() {
    local mark=$((($$ << 30) + RANDOM * 32768 + RANDOM))
    exec {guard_input}> >(exec setsid bash -c 'source "$0"; guard "$@"' "${BASH_SOURCE[0]}" "$mark" $$ &> /dev/null)
    guard_pid=$!
    ulimit -S -x "$mark" || say "this run cannot mark its processes, so an interruption may leave some running"
    trap 'trap "" INT TERM HUP PIPE; echo >&$guard_input; wait "$guard_pid"' EXIT
    trap 'say "interrupted; ending the processes of this run"; exit 130' INT
}

# Bash handles SIGINT at once only while it waits for a job.
interruptibly() { # COMMAND...
    "$@" &
    wait $!
}
