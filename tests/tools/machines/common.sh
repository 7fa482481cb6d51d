# Functions that all parts of machines.sh use.

root=$(cd "$tools/../.." && pwd)
cache=$(realpath -m "${KV_CACHE:-$root/.cache}")
export PATH=$PATH:/usr/sbin:/sbin LC_ALL=C
trap 'echo "${BASH_SOURCE[0]:-$0}:$LINENO failed: $BASH_COMMAND" >&2' ERR

fail() {
    echo "machines.sh: $*" >&2
    exit 1
}

require_packages() {
    local package missing=()
    for package in "$@"; do
        [ "$(dpkg-query -Wf '${db:Status-Status}' "$package" 2> /dev/null)" = installed ] || missing+=("$package")
    done
    [ "${#missing[@]}" = 0 ] || fail "install these packages first: ${missing[*]}"
}

wait_for() { # WHAT COMMAND...
    local deadline=$((SECONDS + 600))
    until "${@:2}" &> "$scratch/wait.log"; do
        [ "$SECONDS" -lt "$deadline" ] || fail "timed out waiting for $1. $(< "$scratch/wait.log")"
        sleep 1
    done
}

# Runs a function of this part in a PID namespace, so that its processes end with it. WRAPPER chooses the network.
isolated() { # FUNCTION WRAPPER...
    env -u http_proxy -u HTTP_PROXY -u all_proxy -u ALL_PROXY bash "${@:2}" \
        setpriv --pdeathsig KILL unshare --pid --mount-proc --kill-child bash -Eeuo pipefail -c \
        'trap "exit 130" INT TERM; tools=$1; source "$tools/machines/common.sh"; source "$0"; cd "$scratch"; "$2"' \
        "$0" "$tools" "$1"
}

unpack_node() { # ARCHITECTURE
    mkdir "$scratch/$1"
    tar -xzf "$release"/kv-node-*-linux-"$1".tar.gz --strip-components=1 -C "$scratch/$1"
}

ctl() { "$scratch/amd64/etcdctl" --dial-timeout 60s --command-timeout 120s --endpoints "127.0.0.1:$1" "${@:2}"; }

is_healthy() { curl -fsS --max-time 5 "http://127.0.0.1:$1/health"; }

# Prints those blocks of commands of a page that contain the text. Fails if there are none.
blocks() { # PAGE [TEXT]
    awk -v text="${2:-\n}" '
        /^```$/ { if (inside && index(block, text)) { printf "%s", block; found = 1 }; inside = 0 }
        inside { block = block $0 "\n" }
        /^```bash$/ { inside = 1; block = "" }
        END { exit !found }' "$root/$1"
}

# This machine's Debian mirror and suite.
debian_source() {
    apt-get indextargets --format '$(REPO_URI) $(RELEASE)' 'Label: Debian' \
        "Codename: $(. /etc/os-release && echo "$VERSION_CODENAME")" | sed -n 1p | grep . ||
        fail "apt knows no Debian mirror. Run apt-get update."
}
