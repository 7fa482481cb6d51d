#!/usr/bin/env bash
# Measures the cost of auth on a single kv-node with USERS (1000) users and ROLES (100) roles. Runs one user's puts
# and ranges with auth on and off, in turn.
#
#   tests/Kv.Benchmarks/auth.sh                 5 pairs
#
# Settings: USERS, ROLES, and those of measure.sh except SIDES
set -euo pipefail

members=1
source "$(dirname "$0")/measure.sh"
USERS=${USERS:-1000}
ROLES=${ROLES:-100}
answers=$data/answers

base64_of() { printf '%s' "$1" | base64 -w 0; }

api() { # path, JSON
    curl -sS -f --max-time 10 "http://$(client_of 1)/v3/$1" -d "$2"
}

# Makes many calls with one curl process. Each input line holds a path and JSON.
api_all() {
    local path json between=
    while read -r path json; do
        printf '%surl = "http://%s/v3/%s"\ndata = "%s"\n' "$between" "$(client_of 1)" "$path" "${json//\"/\\\"}"
        between=$'next\n'
    done > "$data/calls"
    curl -sS --max-time 300 -K "$data/calls" > "$answers"
    ! grep -q '"code"' "$answers" || { grep -m 3 '"code"' "$answers" | cut -c 1-500 >&2; exit 1; }
}

make_users() {
    local all number
    all="\"key\":\"AA==\",\"range_end\":\"AA==\""
    {
        for number in $(seq 1 "$ROLES"); do
            echo "auth/role/add {\"name\":\"role$number\"}"
            echo "auth/role/grant {\"name\":\"role$number\",\"perm\":{\"permType\":\"READWRITE\",\"key\":\"$(base64_of "/$number/")\",\"range_end\":\"$(base64_of "/${number}0")\"}}"
        done
        for number in $(seq 1 "$USERS"); do
            echo "auth/user/add {\"name\":\"user$number\",\"password\":\"secret\"}"
            echo "auth/user/grant {\"user\":\"user$number\",\"role\":\"role$((number % ROLES + 1))\"}"
        done
        echo 'auth/role/add {"name":"root"}'
        echo "auth/role/add {\"name\":\"all\"}"
        echo "auth/role/grant {\"name\":\"all\",\"perm\":{\"permType\":\"READWRITE\",$all}}"
        echo 'auth/user/add {"name":"root","password":"secret"}'
        echo 'auth/user/grant {"user":"root","role":"root"}'
    } | api_all
}

# The user whose load is measured. Its password is hashed at the usual cost.
make_bench() {
    printf '%s\n' 'auth/user/add {"name":"bench","password":"secret"}' 'auth/user/grant {"user":"bench","role":"all"}' \
        'auth/user/grant {"user":"bench","role":"role1"}' | api_all
}

token() { # user
    api auth/authenticate "{\"name\":\"$1\",\"password\":\"secret\"}" | sed -nE 's/.*"token": ?"([^"]+)".*/\1/p'
}

turn_on() {
    api auth/enable '{}' > "$answers"
    headers=(-H "authorization: $(token bench)")
}

turn_off() {
    curl -sS -f --max-time 10 -H "authorization: $(token root)" "http://$(client_of 1)/v3/auth/disable" -d '{}' > "$answers"
    headers=()
}

measure_all() { # column
    column=$1
    scenario=put
    h2load_run /etcdserverpb.KV/Put "$data/put.frame"
    scenario=range
    h2load_run /etcdserverpb.KV/Range "$data/range.frame"
}

prepare
: > "$results"
extra=(--bcrypt-cost 4)
start_servers ours
make_users
stop_servers
extra=()
start_servers ours
make_bench
for pair in $(seq 1 "$PAIRS"); do
    # The order alternates between pairs.
    if [ $((pair % 2)) = 1 ]; then turns="off on"; else turns="on off"; fi
    for turn in $turns; do
        if [ "$turn" = off ]; then
            measure_all second
        else
            turn_on
            measure_all first
            turn_off
        fi
    done
    echo "pair $pair of $PAIRS done" >&2
done
print_table "auth on" off
