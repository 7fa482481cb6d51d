#!/usr/bin/env bash
# Runs a command with only the CPU time that other processes leave.
#
#   tests/tools/idle.sh COMMAND...
#
# With autogroups, Linux shares the CPU equally between sessions, and a priority counts only within one. Test clusters
# run in sessions of their own, so the command gets its own too, with the smallest share.
exec setsid --wait bash -c '
    # Without autogroups, chrt is enough. Without root, Linux accepts one such write per 100 ms.
    for _ in {1..20}; do
        [ -e /proc/self/autogroup ] && ! { echo 19 > /proc/self/autogroup; } 2> /dev/null || break
        sleep 0.1
    done
    exec chrt --idle 0 "$@"' idle "$@"
