# Installs the tarball in an emulated Debian as the manual says, and kills the emulator while clients write.
# The guest has three clusters of one member, so that no peer can hide a loss. The third does not sync, and must lose
# writes. That shows that the cuts and the check work.

declare -A ports=([ext4]=2379 [xfs]=2479 [unsynced]=2579)
shell_port=2222
tree=$cache/guest-debian-1

main() {
    require_packages qemu-system-x86 debootstrap systemd e2fsprogs xfsprogs iproute2 curl jq
    [ -d "$tree" ] || make_tree
    unpack_node amd64
    make_disks
    isolated check "$tools/in-network.sh"
}

make_tree() {
    local source
    source=$(debian_source)
    echo "guest: installing Debian into $tree"
    rm -rf --one-file-system "$tree.part"
    mkdir -p "$tree.part/etc/dpkg/dpkg.cfg.d"
    echo force-unsafe-io > "$tree.part/etc/dpkg/dpkg.cfg.d/unsafe-io"
    unshare --mount debootstrap --variant=minbase --include=systemd-sysv,sudo,zsh,zstd,linux-image-cloud-amd64 \
        "${source#* }" "$tree.part" "${source% *}" > "$scratch/debootstrap.log"
    rm -r "$tree.part"/{var/cache/apt,var/lib/apt/lists,usr/share/{doc,man,locale}}
    mv "$tree.part" "$tree"
}

make_disks() (
    cd "$scratch"
    cp -a "$tree" tree
    cp "$release"/kv-node-*-linux-amd64.tar.gz tree
    echo localhost > tree/etc/hostname
    echo '127.0.0.1 localhost' > tree/etc/hosts
    printf '%s\n' '/dev/vdb /var/lib/kv ext4' '/dev/vdc /var/lib/kv-xfs xfs' '/dev/vdd /var/lib/kv-unsynced ext4' |
        sed 's/$/ x-systemd.device-timeout=5min/' > tree/etc/fstab
    printf '%s\n' [Match] Type=ether [Network] Address=10.0.2.15/24 LinkLocalAddressing=no \
        > tree/etc/systemd/network/guest.network
    printf '%s\n' [Socket] "ListenStream=$shell_port" Accept=yes [Install] WantedBy=sockets.target \
        > tree/etc/systemd/system/shell.socket
    printf '%s\n' [Service] ExecStart=/bin/sh StandardInput=socket > tree/etc/systemd/system/shell@.service
    systemctl --quiet --root tree enable shell.socket systemd-networkd
    rm -rf tree/etc/systemd/system/timers.target.wants
    truncate -s 4G {root,ext4,xfs,unsynced}.img
    mkfs.ext4 -q -d tree root.img
    mkfs.ext4 -q ext4.img
    mkfs.ext4 -q unsynced.img
    mkfs.xfs -q xfs.img
    rm -r tree
)

power_on() {
    local disk port drives=() network=user,model=virtio-net-pci,restrict=on,ipv6=off
    for disk in root ext4 xfs unsynced; do drives+=(-drive "file=$disk.img,format=raw,if=virtio"); done
    for port in "${ports[@]}" "$shell_port"; do network+=,hostfwd=tcp:127.0.0.1:$port-:$port; done
    : > console.log
    nice qemu-system-x86_64 -accel tcg -cpu Nehalem -smp 1 -m 2G -nodefaults -display none -no-reboot \
        -serial file:console.log -kernel "$tree/vmlinuz" -initrd "$tree/initrd.img" "${drives[@]}" -nic "$network" \
        -append 'root=/dev/vda rw console=ttyS0 loglevel=4 mitigations=off systemd.journald.forward_to_console' &
    emulator=$!
    wait_for "the guest to boot" grep -q 'login:' console.log
}

on_guest() { # SCRIPT
    local socket
    exec {socket}<> "/dev/tcp/127.0.0.1/$shell_port"
    echo "zsh -ec \"\$(echo $(base64 -w 0 <<< "$1") | base64 -d)\" < /dev/null; echo status \$?; exit" >&"$socket"
    timeout 600 cat <&"$socket" > answer || true
    exec {socket}>&-
    sed '$d' answer
    [ "$(tail -n 1 answer)" = "status 0" ]
}

# Frequent snapshots and compactions let a cut hit them too.
install_members() {
    local name page=docs/standalone/run.md
    on_guest "$(blocks "$page" useradd)
        sed -i '/LISTEN_CLIENT/s/127.0.0.1/0.0.0.0/; s/,m2=.*//' /etc/kv/kv-node.env
        print -l ETCD_SNAPSHOT_COUNT=200 ETCD_AUTO_COMPACTION_RETENTION=2s ETCD_LOG_LEVEL=warn >> /etc/kv/kv-node.env"
    for name in xfs unsynced; do
        on_guest "sed 's|lib/kv|&-$name|; s/2379/${ports[$name]}/; s/2380/$((ports[$name] + 1))/' \
                /etc/kv/kv-node.env > /etc/kv/kv-$name.env
            sed 's/kv-node.env/kv-$name.env/; s/^StateDirectory=kv/&-$name/' \
                /opt/kv/systemd/kv-node.service > /etc/systemd/system/kv-$name.service"
    done
    on_guest "echo ETCD_UNSAFE_NO_FSYNC=true >> /etc/kv/kv-unsynced.env
        $(blocks "$page" 'systemctl enable')
        systemctl --quiet enable --now kv-xfs
        systemctl start kv-node kv-unsynced
        findmnt -nt ext4 /var/lib/kv; findmnt -nt xfs /var/lib/kv-xfs; findmnt -nt cgroup2 /sys/fs/cgroup
        sync"
}

# Puts until a request fails. Prints each response, and the key after it. Keys are digits, which are valid base64.
# A value repeats its key as often as the key's last three digits say.
write() { # PORT PREFIX
    awk -v port="$1" -v prefix="$2" 'BEGIN { for (n = 0; n < 3000; n++) {
        count = 1 + (n * 37) % 500; key = sprintf("%07d%06d%03d", prefix, n, count)
        for (value = key; length(value) < 16 * count;) value = value value
        printf "%surl=http://127.0.0.1:%d/v3/kv/put\nfail\nno-buffer\nmax-time=120\n", n ? "next\n" : "", port
        printf "data={\"key\":\"%s\",\"value\":\"%s\"}\n", key, substr(value, 1, 16 * count)
        printf "write-out=\" %s %%{exitcode}\\n\"\n", key } }' | curl --silent --fail-early --config - || true
}

acknowledged() { # FILE...; prints keys and revisions
    cat "$@" | sed -z 's/\n / /g' | sed -nE 's/.*"revision":"([0-9]+)".* ([0-9]{16}) 0$/\2 \1/p' | sort
}

is_loaded() { [ "$(acknowledged "$@" | wc -l)" -ge 200 ]; }

cut_power_under_load() { # NUMBER MEMBER...
    local name writer writers=()
    for name in "${@:2}"; do
        for writer in 1 2 3 4; do
            write "${ports[$name]}" "$1$writer" > "$name.puts.$1.$writer" &
            writers+=($!)
        done
    done
    for name in "${@:2}"; do wait_for "writes on $name" is_loaded "$name.puts.$1".{1..4}; done
    sleep "$((RANDOM % 3)).$((RANDOM % 1000))"
    for writer in "${writers[@]}"; do kill -0 "$writer" || fail "a writer ended before cut $1."; done
    { kill -KILL "$emulator"; wait; } 2> /dev/null
    mv console.log "console.$1.log"
}

# Writes the acknowledged keys that lack their value or their revision to MEMBER.lost.
find_losses() { # MEMBER
    ctl "${ports[$1]}" get '' --prefix --write-out json |
        jq -r '.kvs[]? | select(.value == .key * (.key[13:] | tonumber)) | "\(.key) \(.mod_revision)"' | sort > "$1.kept"
    acknowledged "$1".puts.* | comm -23 - "$1.kept" > "$1.lost"
}

must_have_kept() { # MEMBER CUT
    wait_for "the member on $1 to start after cut $2" is_healthy "${ports[$1]}"
    find_losses "$1"
    [ ! -s "$1.lost" ] || fail "cut $2 lost $(wc -l < "$1.lost") acknowledged writes on $1."
    echo "guest: after cut $2, $1 has all $(acknowledged "$1".puts.* | wc -l) acknowledged writes"
}

must_have_lost() {
    if on_guest 'systemctl start kv-unsynced'; then
        find_losses unsynced
        [ -s unsynced.lost ] || fail "the member that does not sync lost nothing, so the cut proves nothing."
        echo "guest: as expected, the member that does not sync lost $(wc -l < unsynced.lost) writes"
    else
        echo "guest: as expected, the member that does not sync no longer starts"
    fi
    on_guest 'systemctl stop kv-unsynced'
}

has_heap_limit() { # MEBIBYTES
    curl -fsS --max-time 30 "http://127.0.0.1:${ports[ext4]}/metrics" |
        awk -v bytes=$(($1 << 20)) '$1 == "kv_node_memory_limit_bytes" { is = $2 == bytes } END { exit !is }'
}

has_archived() { # REVISION
    on_guest "bash -c 'exec 3<> /dev/tcp/127.0.0.1/2382; printf \"GET /metrics HTTP/1.0\r\n\r\n\" >&3; cat <&3' |
        grep '^kv_archive_until_revision.* $1\$'" || { sleep 4; false; }
}

check_units() {
    local limit revision
    for limit in 512 1024; do
        on_guest "systemctl set-property --runtime kv-node MemoryMax=${limit}M"
        wait_for "the member to follow MemoryMax=${limit}M" has_heap_limit $((limit * 3 / 4))
    done
    echo "guest: the member follows MemoryMax"

    revision=$(ctl "${ports[ext4]}" put last write --write-out json | jq .header.revision)
    on_guest 'systemctl --quiet enable --now kv-archive'
    wait_for "the archive" has_archived "$revision"
    on_guest 'systemctl stop kv-archive kv-node kv-xfs; ! systemctl --quiet is-failed kv-archive kv-node kv-xfs'
    on_guest 'tar -c -C /var/lib kv-archive | base64' | base64 -d | tar -x
    amd64/kv-node archive restore --from "file://$PWD/kv-archive" --data-dir restored > restore.log
    amd64/etcdutl snapshot status restored/member/snap/db --write-out json |
        jq -e ".totalKey > $(wc -l < ext4.kept)" > /dev/null
    echo "guest: the units stop cleanly, and the archive restores"
}

check() {
    local cut members=(ext4 xfs unsynced)
    power_on
    install_members
    for cut in $(seq "$cuts"); do
        cut_power_under_load "$cut" "${members[@]}"
        power_on
        must_have_kept ext4 "$cut"
        must_have_kept xfs "$cut"
        [ "$cut" != 1 ] || must_have_lost
        members=(ext4 xfs)
    done
    check_units
}
