# Each node has its own cgroup and sees it as the root. Otherwise each kubelet would kill the other nodes' pods as orphans.

has_cgroups_v2() { [ -e /sys/fs/cgroup/cgroup.controllers ]; }

# Records the cluster's cgroup in each hierarchy. With v1 it is below the caller's, whose limits then still apply.
# v2 does not allow that for a cgroup that has processes.
plan_cgroups() { # [PREFIX]
    local name=${1:-kv-cluster}-$$ controllers path
    if has_cgroups_v2; then
        echo "/sys/fs/cgroup/$name"
    else
        while IFS=: read -r _ controllers path; do
            path=/sys/fs/cgroup/${controllers#name=}${path%/}
            if [ -n "$controllers" ] && [ -d "$path" ]; then echo "$path/$name"; fi
        done < /proc/self/cgroup
    fi > "$dir/cgroups"
}

make_cgroup() { # PATH
    mkdir -p "$1"
    if has_cgroups_v2; then
        delegate_controllers "$1/.."
    elif [ -e "$1/cpuset.cpus" ]; then
        cat "$1/../cpuset.cpus" > "$1/cpuset.cpus"
        cat "$1/../cpuset.mems" > "$1/cpuset.mems"
    elif [ -e "$1/cpu.shares" ]; then
        # By default, all pods together would get as much CPU as one thread of the tests.
        echo "${cpu_shares:-8192}" > "$1/cpu.shares"
    fi
}

delegate_controllers() { sed -E 's/[^ ]+/+&/g' "$1/cgroup.controllers" > "$1/cgroup.subtree_control"; }

join_cgroups() { # NODE
    local group
    while read -r group; do
        make_cgroup "$group"
        make_cgroup "$group/$1"
        echo $$ > "$group/$1/cgroup.procs"
    done < "$dir/cgroups"
}

# With v2, the node's cgroup can give its pods controllers only if it has no process, not even the parent of the first.
leave_node_cgroup() { # NODE
    has_cgroups_v2 || return 0
    local leaf
    leaf=$(< "$dir/cgroups")/$1/system
    mkdir "$leaf"
    echo $$ > "$leaf/cgroup.procs"
}

# Called in the node's cgroup and mount namespaces, after /sys was mounted again.
mount_cgroups() {
    local controllers folder alias
    if ! grep -qv '^0:' /proc/self/cgroup; then
        mount -t cgroup2 cgroup2 /sys/fs/cgroup
        delegate_controllers /sys/fs/cgroup
        return
    fi
    mount -t tmpfs tmpfs /sys/fs/cgroup
    for controllers in $(cut -d: -f2 /proc/self/cgroup); do
        folder=/sys/fs/cgroup/${controllers#name=}
        grep -q "^$folder/" "$dir/cgroups" || continue
        mkdir "$folder"
        mount -t cgroup -o "${controllers/name=/none,name=}" cgroup "$folder"
        if [[ $controllers = *,* ]]; then
            for alias in ${controllers//,/ }; do ln -s "$folder" "/sys/fs/cgroup/$alias"; done
        fi
    done
}

# Fails while a process is left in one of them.
remove_cgroups() { # [NODE]
    local group
    [ -e "$dir/cgroups" ] || return 0
    while read -r group; do
        group+=/${1:-}
        [ -d "$group" ] || continue
        # runc freezes a container while it updates it, and with v1 a frozen process cannot die.
        find "$group" -name freezer.state -exec sh -c 'echo THAWED | tee "$@" > /dev/null' sh {} +
        find "$group" -depth -type d -delete || return 1
    done < <(grep /freezer/ "$dir/cgroups" || true; grep -v /freezer/ "$dir/cgroups")
}
