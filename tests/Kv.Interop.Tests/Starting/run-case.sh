#!/usr/bin/env bash
# Runs one line of cases/*.txt in the current directory:  run-case.sh SERVER LINE REAL-ETCD
# The caller provides a new network namespace and a new mount namespace. The server replaces this shell.
set -eu
server=("$1")
real_etcd=$3
scripts=$(dirname "$0")
started=$PWD/started
printf '127.0.0.1 localhost\n127.0.0.2 one.test alias.test\n127.0.0.3 two.test\n' > hosts
mount -n --bind hosts /etc/hosts
echo 'nameserver 127.0.0.1' > resolv.conf
mount -n --bind resolv.conf /etc/resolv.conf
mkdir -p run && mount -n --bind run /run # hides the machine's journal

etcd() { bare --heartbeat-interval=20 --election-timeout=100 "$@"; }
bare() { : > "$started"; exec "${server[@]}" "$@"; }
yaml() { printf -- "$1\n" > etcd.yaml; shift; bare --config-file etcd.yaml "$@"; }
tls() { etcd --listen-client-urls https://127.0.0.1:2379 --advertise-client-urls https://127.0.0.1:2379 "$@"; }
peer_tls() { etcd --name a --listen-peer-urls https://127.0.0.1:2380 --initial-advertise-peer-urls https://127.0.0.1:2380 "$@"; }

# The data of a member that etcd has started before.
with_data() { cp -r --sparse=always ../used.etcd default.etcd; }

with_default_route() {
    ip link add lan type veth peer name other && ip address add 10.1.2.3/24 dev lan
    ip link set lan up && ip link set other up && ip route add default dev lan
}

# Helpers run in the background and die with the server.
tied=(setpriv --pdeathsig KILL)
with_srv() { read -r < <(exec "${tied[@]}" perl "$scripts/name-server.pl" "$@"); }

# Starts a real etcd named "other" with the peer URL http://two.test:2380 and the client URL http://127.0.0.3:2379.
with_other() {
    NOTIFY_SOCKET= "${tied[@]}" "$real_etcd" --name other --heartbeat-interval 50 --election-timeout 500 \
        --listen-peer-urls http://127.0.0.3:2380 --initial-advertise-peer-urls http://two.test:2380 \
        --listen-client-urls http://127.0.0.3:2379 --advertise-client-urls http://127.0.0.3:2379 "$@" 2> other.log &
}

# Adds a member with this peer URL to the cluster of "other", once that cluster has a version.
added_as() {
    until grep -qs 'set initial cluster version' other.log; do sleep 0.05; done
    "${real_etcd}ctl" --endpoints 127.0.0.3:2379 --dial-timeout 30s --command-timeout 30s member add a --peer-urls "$1"
}

# Unlike a shell, Perl can tell death by a signal from an exit code above 128.
supervised() {
    local report='$SIG{INT} = "DEFAULT"; system @ARGV; printf "signal %d, exit code %d\n", $? & 127, $? >> 8'
    server=(perl -e "$report" "${tied[@]}" "${server[@]}")
}
as_pid_1() { server=(unshare --pid --kill-child "${server[@]}"); }

# Labels in deviations.txt.
only_etcd_serves() { :; }
only_ours_serves() { :; }

# Sets the URL at which the test queries the server, and further options of curl.
ask_at() { printf '%s\n' "$@" > ask-at; }
ask_tls() { ask_at https://127.0.0.1:2379 --insecure --cert ../member.crt --key ../member.key; }

cert=(--cert-file ../member.crt --key-file ../member.key)
peer_cert=(--peer-cert-file ../member.crt --peer-key-file ../member.key)
ask_at http://127.0.0.1:2379
eval "$2"
