#!/usr/bin/env bash
# Follows the standalone pages on a host whose data directory is an ext4 disk, below a folder that belongs to root.
# StandalonePageTests starts it in namespaces of its own, whose end removes all mounts and processes.
#
#   standalone-pages.sh TASKS EMPTY-FOLDER PAGES KV-NODE DOTNET-ROOT
exec 2>&1
set -Eeuo pipefail
[ $$ = 1 ]
tasks=$1 host=$2 pages=$3 program=$4 dotnet=$5
data=$host/lib/data
as_service=(setpriv --reuid 999 --regid 999 --clear-groups)
as_reader=("${as_service[@]}")
trap 'echo "line $LINENO (from ${BASH_LINENO[*]}) failed: $BASH_COMMAND"; tail -n 5 "$host"/*.log' ERR

prepare_host() {
    ip link set lo up
    mount -t tmpfs -o mode=755 host "$host"
    cd "$host"
    mkdir -p "$data" backups work bin dotnet
    truncate -s 600M disk.img
    mkfs.ext4 -q disk.img
    mount -o loop disk.img "$data"
    chown 999:999 "$data" backups work

    # The programs may be in a folder that only root can enter.
    mount --bind "$(dirname "$program")" bin
    mount --bind "$dotnet" dotnet
    export PATH=$host/bin:$PATH DOTNET_ROOT=$host/dotnet TMPDIR=$host/work HOME=$host/work
    export AWS_EC2_METADATA_DISABLED=true no_proxy='*'
}

# Prints the page's command that begins with these words, for a cluster of one member on this host.
command_of() { # page, words
    sed -e ':join' -e '/\\$/ { N; s/\\\n//; b join' -e '}' "$pages/$1.md" | grep "^$2" | sed -E "
        s#^sudo ##; s#,(m[23]=)?http://127.0.0.[23]:23[0-9]+##g; s#//east:#//127.0.0.2:#; s#//west:#//127.0.0.1:#g
        s#s3://backups/demo#file:///var/backups/kv/archive#; s#/var/backups/kv#$host/backups#; s#/var/lib/kv#$host/lib#g
        s#20260131-120000.db#${snapshot:-}#; s#restored-20260131#restored-${round:-}#
        s#cdf818194e3a8c32#${cluster:-}#; s#--to-time [^ ]*##; s# --sealed##"
}

follow() { # page, words, further flags
    local line
    line=$(command_of "$1" "$2") && "${as_reader[@]}" bash -c "exec $line ${3:-}"
}

follow_in_background() { # page, words, further flags
    "${as_reader[@]}" bash -c "exec $(command_of "$1" "$2") ${3:-}" >> "$1.log" 2>&1 &
}

refused() { # part of the error, command
    local said
    if said=$("${@:2}" 2>&1); then return 1; fi
    echo "$said"
    [[ $said == *"$1"* ]]
}

await() { # URL, part of the response
    local end=$((SECONDS + 120))
    until [[ $(curl -sm 5 "$1" || true) == *"$2"* ]]; do
        ((SECONDS < end))
        sleep 0.1
    done
}

start() { # last byte of the address, flags
    local url=http://127.0.0.$1
    "${as_service[@]}" kv-node --name m1 --data-dir "$data" --listen-peer-urls "$url:2380" \
        --initial-advertise-peer-urls "$url:2380" --initial-cluster "m1=$url:2380" \
        --listen-client-urls "$url:2379" --advertise-client-urls "$url:2379" "${@:2}" >> member.log 2>&1 &
    member=$!
    await "$url:2379/health" true
}

stop() { kill "$1"; wait "$1" || true; }
put() { curl -sf "127.0.0.$1:2379/v3/kv/put" -d "{\"key\":\"a2V5\",\"value\":\"$(base64 <<< "$2")\"}"; }
must_have() { curl -sf 127.0.0.1:2379/v3/kv/range -d '{"key":"a2V5"}' | grep -F "\"$(base64 <<< "$1")\""; }
must_serve() { start 1 "${@:2}"; must_have "$1"; stop "$member"; }
move_away() { bash -c "$(command_of backup 'sudo mv')"; rm -r lib/member-*; }
must_belong_to_service() { [ -z "$(find "$@" ! -name lost+found ! \( -uid 999 -gid 999 \))" ]; }

snapshots() {
    start 1
    for round in 1 2; do
        put 1 "wanted $round"

        # The page names a snapshot after the present second, and a round can take less.
        while [ -e "backups/$(date -u +%Y%m%d-%H%M%S).db" ]; do sleep 0.1; done
        snapshot=$(follow backup 'kv-node snapshot take' | grep -o '[-0-9]*\.db')
        put 1 unwanted
        stop "$member"
        follow backup 'kv-node snapshot restore' 2>&1 | grep 'nothing to restore'
        move_away
        follow backup 'kv-node snapshot restore'
        start 1
        must_have "wanted $round"
    done
    stop "$member"

    local detach=("${as_reader[@]}" kv-node data detach --data-dir "$data" --name m1
        --initial-advertise-peer-urls http://127.0.0.1:2380 --initial-cluster-token)
    "${detach[@]}" first
    refused 'already belongs' "${detach[@]}" first
    "${detach[@]}" second
    must_serve 'wanted 2'
}

archive_and_standby() {
    local east='--endpoints http://127.0.0.2:2379' standby
    start 2 --data-dir work/east
    follow_in_background backup 'kv-node archive run' "$east --interval 1s"
    for round in 1 2; do
        put 2 "wanted $round"
        follow_in_background standby 'kv-node archive follow'
        standby=$!
        await 127.0.0.1:2383/metrics "kv_standby_revision $((round + 1))"
        refused "$data" timeout 60 "${as_service[@]}" kv-node --data-dir "$data"
        if ((round == 1)); then
            stop "$standby"
            cluster=$(follow standby 'kv-node archive promote --force' | grep -oP '"clusterId":"\K\w+')
        else
            follow standby 'kv-node archive seal'
            await 127.0.0.1:2383/status 0123abcd
            stop "$standby"
            follow standby 'kv-node archive promote --data-dir'
        fi
        must_serve "wanted $round"
        refused 'holds a member' follow standby 'kv-node archive follow'
        refused 'holds a member' follow standby 'kv-node archive promote --force'
        refused 'holds a member' follow backup 'kv-node archive restore' "--dry-run=false --data-dir $data"
        move_away

        follow backup 'kv-node archive restore' "--dry-run=false $east --data-dir $data --wal-dir work/wal$round"
        must_serve "wanted $round" --wal-dir "work/wal$round"
        move_away
    done

    # As 10.4.0 has left it: beside the mount point, and so on another file system.
    install -d -o 999 -g 999 "$data.standby"
    follow_in_background standby 'kv-node archive follow'
    standby=$!
    await 127.0.0.1:2383/status 0123abcd
    stop "$standby"
    follow standby 'kv-node archive promote --data-dir' '--wal-dir work/wal3'
    must_serve 'wanted 2' --wal-dir work/wal3
    [ "$(ls "$data.standby")" = lock ]
    follow standby 'kv-node archive mark-replaced'
}

root_and_links() {
    as_reader=()
    ln -s "$data" link
    start 1
    put 1 wanted
    snapshot=$(follow backup 'kv-node snapshot take' | grep -o '[-0-9]*\.db')
    for round in 1 2 3 4 5 6; do put 1 unwanted; done # so that this log stays longer than the restored one
    refused 'in use' kv-node copy --data-dir link --to kept
    stop "$member"
    kv-node copy --move --data-dir "$data" --to kept
    follow backup 'kv-node snapshot restore' '--data-dir link --wal-dir logs/wal'
    [ -L link ]
    must_belong_to_service "$data" logs kept
    must_serve wanted --wal-dir logs/wal

    refused 'another cluster' timeout 60 "${as_service[@]}" kv-node --name m1 --data-dir "$data" \
        --wal-dir kept/member/wal

    # Every restore of one member starts its log at the same index, so only the IDs tell the two apart.
    "${as_service[@]}" kv-node snapshot restore kept/member/snap/db --skip-hash-check --data-dir work/again
    refused 'another cluster' timeout 60 "${as_service[@]}" kv-node --data-dir work/again --wal-dir logs/wal
    must_serve wanted --wal-dir logs/wal

    cp "$data/member/snap/db" other.db
    local words
    for words in 'install other.db --data-dir' 'rejoin --data-dir' accept \
        'detach --name m1 --initial-advertise-peer-urls http://127.0.0.1:2380 --initial-cluster-token t --data-dir'; do
        # shellcheck disable=SC2086
        kv-node data $words link --wal-dir logs/wal
        must_belong_to_service "$data" logs
    done
    must_serve wanted --wal-dir logs/wal
}

prepare_host
"$tasks"
