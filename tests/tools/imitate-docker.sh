# Stands in for a Docker engine, for the commands of docs/start/docker.md. The real Compose reads compose.yaml, and each
# container is a process in the real image, with a network of its own. Nothing is built, and no port is published.
#
# Source it as root in new network, mount and PID namespaces. IMAGE is the image's root, and HOME an empty folder.

declare -A containers=() # process IDs
mount -t tmpfs none /run
mount -t tmpfs none "$HOME"
ip link add bridge0 up type bridge
mkdir "$HOME/etc" "$HOME/root"
echo '127.0.0.1 localhost' > "$HOME/etc/hosts"
mount --bind -o ro "$IMAGE" "$HOME/root"
mount --bind "$HOME/etc" "$HOME/root/etc"
mount --bind /dev "$HOME/root/dev"
mount -t proc proc "$HOME/root/proc"

# Replaces the shell.
enter() { # NAME COMMAND...
    exec ip netns exec "$1" sh -c 'mount --bind "$HOME/$0" "$HOME/root/var/lib/kv" &&
        exec unshare --root "$HOME/root" --wd /var/lib/kv --setuid 65532 --setgid 65532 \
            env -i PATH=/usr/local/bin $(cat "$HOME/$0.env") "$@"' "$@"
}

start_container() { # NAME ARGUMENT...
    local address=192.0.2.$(wc -l < "$HOME/etc/hosts")
    ip netns add "$1"
    ip link add "to-$1" up master bridge0 type veth peer eth0 netns "$1"
    printf '%s\n' "address add $address/24 dev eth0" 'link set eth0 up' 'link set lo up' | ip -n "$1" -batch -
    echo "$address $1" >> "$HOME/etc/hosts"
    install -d -o 65532 -g 65532 "$HOME/$1"
    touch "$HOME/$1.env"
    enter "$1" /app/kv-node "${@:2}" >&2 &
    containers[$1]=$!
}

await_health() { # NAME
    local end=$((SECONDS + 60))
    until (enter "$1" /app/kv-node probe http://127.0.0.1:2379/health >&2); do
        [ "$SECONDS" -lt "$end" ] || return 1
        sleep 0.2
    done
}

compose_up() {
    local services name
    services=$(docker-compose config --format json | jq .services)
    for name in $(jq -r 'keys[]' <<< "$services"); do
        jq -r ".$name.environment | to_entries[] | .key + \"=\" + .value" <<< "$services" > "$HOME/$name.env"
        start_container "$name" $(jq -r ".$name.command[]" <<< "$services")
    done
    for name in "${!containers[@]}"; do await_health "$name"; done
}

docker() {
    local line=$*
    case $line in
        'compose build') docker-compose config --quiet ;;
        'compose up '*) compose_up ;;
        'compose exec '*) (enter "${@:3}") ;;
        'compose down '*) kill "${containers[@]}" ;;
        'run '*' --name kv '*) start_container kv ${line#* localhost/kv-node }; await_health kv ;;
        'exec '*) (enter "${@:2}") ;;
        *) echo "docker $line is not imitated" >&2; return 1 ;;
    esac
}
