#!/usr/bin/env bash
# Runs a command with only the CPU time that other processes leave.
#
#   tests/tools/idle.sh COMMAND...
#
# With autogroups, Linux shares the CPU equally between sessions, and a priority counts only within one. Test clusters
# run in sessions of their own, so the command gets its own too, with the smallest share.
exec setsid --wait bash -c '
    { echo 19 > /proc/self/autogroup; } 2> /dev/null # without autogroups, chrt is enough
    exec chrt --idle 0 "$@"' idle "$@"
