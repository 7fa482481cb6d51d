# What the cluster needs from this machine.

missing_packages() {
    local need
    for need in containerd:containerd runc:runc /usr/lib/cni/bridge:containernetworking-plugins iptables:iptables \
        ip:iproute2 openssl:openssl jq:jq curl:curl buildah:buildah debootstrap:debootstrap unzip:unzip \
        setpriv:util-linux; do
        command -v "${need%:*}" > /dev/null || echo "${need#*:}"
    done
}

require_root() {
    [ "$(uname -s)" = Linux ] || fail "this needs Linux"
    [ "$(id -u)" = 0 ] || fail "this needs root; run it with sudo"
}

check_requirements() {
    local missing
    require_root
    missing=$(missing_packages | xargs)
    [ -z "$missing" ] || fail "programs are missing. On Debian: apt-get install $missing"
    command -v npm > /dev/null || fail "npm is not on PATH; it comes with Node.js, and fetches kubectl and Helm"
    command -v micromamba > /dev/null || fail "micromamba is not on PATH; it fetches Kubernetes from conda-forge"
    [ -n "${KV_IMAGE_STORAGE:-}" ] || command -v dotnet > /dev/null || fail "dotnet is not on PATH; it builds the images"
    unshare --net --pid --mount --cgroup --fork true || fail "cannot create namespaces; a container must be privileged"
    [ -w /sys/fs/cgroup ] || fail "/sys/fs/cgroup is read-only; a container must be privileged"
    # The folder holds Unix sockets, whose paths are short, and nodes mount their own /run, /var/lib and /var/log.
    [[ $dir =~ ^[A-Za-z0-9/._-]{2,50}$ ]] || fail "KV_CLUSTER_DIR must be a plain path of at most 50 characters: $dir"
    [[ ! $dir =~ ^/(run|var/lib|var/log)/ ]] || fail "KV_CLUSTER_DIR must not be in /run, /var/lib or /var/log"
}

link_programs() {
    local name folder
    for name in kubernetes coredns kubectl; do
        folder=$(bash "$tools/get-$name.sh") || fail "could not fetch $name"
        ln -sf "$folder"/* "$dir/bin"
    done
    use_programs
}

# Only after the folder is known to be ours: any user can create one in /var/tmp.
use_programs() { PATH=$dir/bin:$PATH; }
