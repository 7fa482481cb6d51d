#!/usr/bin/env bash
# Runs a command beside a Docker engine of its own, which ends with the command. Needs Linux and root.
#
#   tests/tools/with-docker.sh COMMAND [ARGUMENT...]
#
# Both run in new network, mount and PID namespaces, with no route out and an empty /run. So the command reaches the
# published ports, but no other engine. Each run starts without containers and volumes. Images and the build cache are
# kept in KV_DOCKER_DIR (default: artifacts/docker), which also has the engine's log. Runs in one folder take turns.
#
#   KV_DOCKER_BRIDGE, KV_DOCKER_ADDRESS   connect the engine to this bridge of the caller's network, with this address.
#                                         The command then finds that network in KV_DOCKER_CALLER_NETWORK, for nsenter.
#   KV_DOCKER_SETTINGS                    a JSON object with further settings of the engine
set -euo pipefail
tools=$(cd "$(dirname "$0")" && pwd)
dir=$(realpath -m "${KV_DOCKER_DIR:-$tools/../../artifacts/docker}")
cpu_shares=1024 # the kernel's default
source "$tools/cluster/cgroups.sh"

fail() {
    echo "with-docker.sh: $*" >&2
    exit 1
}

wait_for() { # COMMAND...
    local deadline=$((SECONDS + 90))
    until "$@" &> /dev/null; do
        [ "$SECONDS" -lt "$deadline" ] || return 1
        sleep 0.2
    done
}

# When the first process of the namespaces ends, the kernel removes their processes, mounts and network devices.
# Only the cgroups remain. If this process is killed, the next run deletes them.
supervise() { # COMMAND...
    local programs
    [ $# -gt 0 ] || fail "usage: with-docker.sh COMMAND [ARGUMENT...]"
    [ "$(id -u)" = 0 ] || fail "this needs root; run it with sudo"
    programs=$(bash "$tools/get-docker.sh")
    mkdir -p "$dir"
    exec 9> "$dir/lock"
    flock --timeout 600 9 || fail "another engine is using $dir; set KV_DOCKER_DIR to another folder"
    delete_cgroups
    plan_cgroups kv-docker
    trap 'trap "" INT TERM; kill -KILL $(jobs -p) 2> /dev/null || true; delete_cgroups' EXIT
    PATH=$programs:$PATH:/usr/sbin:/sbin setpriv --pdeathsig KILL bash "$0" --step join "$@" <&0 9>&- &
    wait $!
}

delete_cgroups() {
    wait_for remove_cgroups || fail "processes are left in the cgroups that $dir/cgroups lists"
    rm -f "$dir/cgroups"
}

join() { # COMMAND...
    join_cgroups engine
    exec unshare --cgroup bash "$0" --step isolate "$@"
}

isolate() { # COMMAND...
    if has_cgroups_v2; then
        # A cgroup with processes cannot give controllers to the containers.
        mkdir "$(< "$dir/cgroups")/engine/system"
        echo $$ > "$(< "$dir/cgroups")/engine/system/cgroup.procs"
    fi
    exec 8< /proc/self/ns/net # the caller's network, for connect_to_bridge
    exec unshare --net --pid --mount-proc --kill-child bash "$0" --step serve "$@"
}

serve() { # COMMAND...
    mount -t tmpfs tmpfs /run
    umount --lazy /sys
    mount -t sysfs sysfs /sys
    mount_cgroups
    # The engine raises this limit, which applies to the whole machine. It gets copies to write to.
    local setting
    for setting in root_maxkeys root_maxbytes; do
        cat "/proc/sys/kernel/keys/$setting" > "/run/$setting"
        mount --bind "/run/$setting" "/proc/sys/kernel/keys/$setting"
    done
    ip link set lo up
    [ -z "${KV_DOCKER_BRIDGE:-}" ] || connect_to_bridge
    configure
    start_engine
    trap stop_engine EXIT
    remove_containers # of a run that was killed
    "$@"
}

# The kernel deletes the cable of the run before some time after that run has ended, so each cable has a new name.
connect_to_bridge() {
    local cable=docker$RANDOM
    ip link add eth0 type veth peer name "$cable" netns /proc/self/fd/8
    nsenter --net=/proc/self/fd/8 ip link set "$cable" master "$KV_DOCKER_BRIDGE" up
    ip link set eth0 address 02:00:00:00:01:00 up # with a new MAC address, the other hosts would have to find it again
    ip address add "$KV_DOCKER_ADDRESS" dev eth0
    export KV_DOCKER_CALLER_NETWORK=/proc/$$/fd/8
}

configure() {
    unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY "${!DOCKER_@}" "${!COMPOSE_@}" "${!BUILDX_@}" BUILDKIT_HOST
    export DOCKER_HOST=unix:///run/docker.sock DOCKER_CONFIG=/run/docker-client
    mkdir -p "$DOCKER_CONFIG/cli-plugins"
    ln -s "$(command -v docker-buildx)" "$(command -v docker-compose)" "$DOCKER_CONFIG/cli-plugins"
    echo {} > "$DOCKER_CONFIG/config.json" # buildah reads it too, and fails without it
    # Without a DNS server, the lookup of a stopped container fails at once instead of timing out.
    echo '{ "dns": ["127.0.0.1"], "builder": { "gc": { "enabled": true, "defaultKeepStorage": "10GB" } } }' \
        "${KV_DOCKER_SETTINGS:-}" | jq --slurp add > /run/daemon.json
}

start_engine() {
    dockerd --config-file /run/daemon.json --data-root "$dir/data" --host "$DOCKER_HOST" \
        --exec-opt native.cgroupdriver=cgroupfs &> "$dir/engine.log" < /dev/null &
    engine=$!
    wait_for docker version || fail "the engine does not start: $(tail -n 5 "$dir/engine.log")"
}

remove_containers() {
    docker ps --all --quiet | xargs --no-run-if-empty docker rm --force
    docker volume prune --all --force
    docker network prune --force
} > /dev/null

stop_engine() {
    remove_containers
    kill "$engine"
    wait "$engine"
}

if [ "${1:-}" = --step ]; then "${@:2}"; else supervise "$@"; fi
