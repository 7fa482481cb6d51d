#!/usr/bin/env bash
# Runs one line of cases/*.txt in the current directory:  run-case.sh SERVER LINE
# The caller provides a new network namespace and a new mount namespace. The server replaces this shell.
set -eu
server=$1
printf '127.0.0.1 localhost\n127.0.0.2 one.test alias.test\n127.0.0.3 two.test\n' > hosts
mount -n --bind hosts /etc/hosts
mkdir -p run && mount -n --bind run /run # hides the machine's journal

etcd() { exec "$server" --heartbeat-interval=20 --election-timeout=100 "$@"; }
bare() { exec "$server" "$@"; }
yaml() { printf -- "$1\n" > etcd.yaml; shift; bare --config-file etcd.yaml "$@"; }
tls() { etcd --listen-client-urls https://127.0.0.1:2379 --advertise-client-urls https://127.0.0.1:2379 "$@"; }
peer_tls() { etcd --name a --listen-peer-urls https://127.0.0.1:2380 --initial-advertise-peer-urls https://127.0.0.1:2380 "$@"; }

# The data of a member that etcd has started before.
with_data() { cp -r --sparse=always ../used.etcd default.etcd; }

with_default_route() {
    ip link add lan type veth peer name other && ip address add 10.1.2.3/24 dev lan
    ip link set lan up && ip link set other up && ip route add default dev lan
}

# Sets the URL at which the test queries the server, and further options of curl.
ask_at() { printf '%s\n' "$@" > ask-at; }
ask_tls() { ask_at https://127.0.0.1:2379 --insecure --cert ../member.crt --key ../member.key; }

cert=(--cert-file ../member.crt --key-file ../member.key)
peer_cert=(--peer-cert-file ../member.crt --peer-key-file ../member.key)
ask_at http://127.0.0.1:2379
eval "$2"
