# What runs inside a node. It has its own PID namespace, so killing its first process kills all its pods.

isolate_node() { # NAME
    join_cgroups "$1"
    exec nsenter --net="/run/netns/$1" unshare --cgroup "${call[@]}" isolate_processes "$1"
}

isolate_processes() { # NAME
    leave_node_cgroup "$1"
    exec unshare --pid --mount-proc --uts --ipc --kill-child "${call[@]}" boot_node "$1"
}

boot_node() { # NAME
    select_node "$1"
    echo "$node" > /proc/sys/kernel/hostname
    mount_file_systems
    ip link set lo up
    ip address add "$address/$node_bits" dev eth0 $at_once
    echo 1 > "/proc/sys/net/$forwarding"
    ip link set eth0 up
    ip route add default via "$gateway"

    daemon "$node-containerd" containerd --config "$disk/containerd.toml"
    wait_for containerd ctr --address "$disk/containerd.sock" version
    local taint
    taint=$(< "$disk/taint")
    keep_running kubelet --config "$disk/kubelet.yaml" --kubeconfig "$dir/pki/kubelet-$node.conf" \
        --node-ip "$address" --node-labels "test.kvoperator.io/disk=$node" ${taint:+--register-with-taints "$taint"} &
    keep_running kube-proxy --kubeconfig "$dir/pki/kube-proxy.conf" --cluster-cidr "$all_pods" \
        --conntrack-max-per-core 0 &
    wait
}

# The kubelet exits if containerd is still loading its state, and relies on the init system to start it again.
keep_running() { # COMMAND...
    until "$@" >> "$dir/logs/$node-$1.log" 2>&1; do sleep 1; done
}

mount_file_systems() {
    mount -t tmpfs tmpfs /run
    mount --bind "$disk/lib" /var/lib
    mount --bind "$disk/log" /var/log
    umount --lazy /sys
    mount -t sysfs sysfs /sys
    mount_cgroups
    # The kubelet changes these settings, which apply to the whole machine. It gets copies to write to.
    local setting
    for setting in vm/{overcommit_memory,panic_on_oom} kernel/{panic,panic_on_oops,keys/root_maxkeys,keys/root_maxbytes}; do
        cat "/proc/sys/$setting" > "/run/${setting##*/}"
        mount --bind "/run/${setting##*/}" "/proc/sys/$setting"
    done
    mount --make-rshared /
}
