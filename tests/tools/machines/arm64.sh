# Hands one data directory from the amd64 node to the arm64 node and back. Each is killed, so the next replays its log.

libraries=$cache/arm64-libraries-1

main() {
    require_packages qemu-user-static iproute2 curl jq
    unpack_node amd64
    if [ -z "$arm64" ]; then
        compgen -G "$release/kv-node-*-linux-arm64.tar.gz" > /dev/null ||
            fail "$release has no arm64 tarball. Build the node as node/README.md says, and add --arm64 FOLDER."
        unpack_node arm64
        arm64=$scratch/arm64
    fi
    [ -d "$libraries" ] || get_libraries
    isolated check "$tools/in-network.sh"
}

# Leaves the state of this machine's apt as it is.
get_libraries() (
    mkdir -p "$scratch"/apt/{lists,archives}/partial "$libraries.part"
    cd "$scratch/apt"
    debian_source | sed 's/.*/deb & main/' > sources.list
    apt=(apt-get -qq -o "Dir::State=$PWD" -o Dir::State::status=/dev/null -o "Dir::Cache=$PWD"
        -o "Dir::Etc::sourcelist=$PWD/sources.list" -o Dir::Etc::sourceparts=- -o Acquire::Languages=none
        -o APT::Architecture=arm64 -o APT::Architectures=arm64 -o APT::Sandbox::User=root)
    "${apt[@]}" update
    "${apt[@]}" install --download-only --no-install-recommends libstdc++6 libssl3 libnghttp2-14
    for package in archives/*.deb; do dpkg-deb -x "$package" "$libraries.part"; done
    [ -e "$libraries.part/lib" ] || ln -s usr/lib "$libraries.part/lib"
    mv "$libraries.part" "$libraries"
)

start() { # COMMAND...
    "$@" --data-dir data --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379 \
        &>> node.log &
    node=$!
    wait_for "$*" is_up
    kill -0 "$node" || fail "$* has ended. $(tail -n 1 node.log)"
}

is_up() { is_healthy 2379 || ! kill -0 "$node"; }

hash_of_keys() { ctl 2379 endpoint hashkv --write-out json | jq -e '.[0].HashKV.hash'; }

hand_over_to() { # COMMAND...
    local before
    before=$(hash_of_keys)
    { kill -KILL "$node"; wait; } 2> /dev/null
    start "$@"
    [ "$(hash_of_keys)" = "$before" ] || fail "$* has other keys than the node before it."
}

serve() { # PREFIX
    local number lease
    for number in $(seq 20); do seq $((number * 500)) | ctl 2379 put "$1/$number"; done
    lease=$(ctl 2379 lease grant 3600 | cut -d' ' -f2)
    ctl 2379 put "$1/leased" value --lease "$lease"
    ctl 2379 lease revoke "$lease"
    ctl 2379 watch "$1/leased" --rev 1 > "$1.events" &
    disown
    wait_for "the watch" grep DELETE "$1.events"
    ctl 2379 defrag
    printf '\nput %s/last value\n\n\n' "$1" | ctl 2379 txn
    [ "$(ctl 2379 get "$1/20" --print-value-only)" = "$(seq 10000)" ]
    ctl 2379 snapshot save "$1.db" 2>&1
    amd64/etcdutl snapshot restore "$1.db" --data-dir "$1.restored" 2>&1
} >> client.log

# With a heap limit, the runtime reserves fewer addresses for the emulator to track.
check() {
    start amd64/kv-node
    serve amd64
    hand_over_to env DOTNET_GCHeapHardLimit=20000000 DOTNET_EnableWriteXorExecute=0 \
        nice qemu-aarch64-static -cpu neoverse-n1 -L "$libraries" "$arm64/kv-node"
    serve arm64
    hand_over_to amd64/kv-node
}
