# Sourced after measure.sh. Imitates numbered machines with little memory and a slow disk, which is mounted at
# $data/volumeN. Only reads are limited, because cgroup v1 cannot limit buffered writes.

group_of() { echo "/sys/fs/cgroup/$1$(awk -F: -v kind="$1" '$2 == kind { print $3 }' /proc/self/cgroup)/kv-machine-$$"; }

memory_group=$(group_of memory)
disk_group=$(group_of blkio)
devices=()           # the names of the loop devices, indexed by machine
read_aheads=()       # their earlier settings

# Runs a command, and keeps its process ID: "${on_machine[@]}" NUMBER COMMAND...
on_machine=(sh -c 'echo $$ > "$0-$2/cgroup.procs" && echo $$ > "$1-$2/cgroup.procs" && shift 2 && exec "$@"'
    "$memory_group" "$disk_group")

add_machine() { # number, MiB of its disk
    local volume=$data/volume$1 device
    mkdir "$volume"
    truncate -s "$2M" "$volume.img"
    mkfs.ext4 -q -m 0 -b 4096 -E lazy_journal_init=1 "$volume.img"
    mount -o loop,noinit_itable "$volume.img" "$volume"
    device=$(findmnt -no SOURCE "$volume")
    devices[$1]=${device#/dev/}
    read_aheads[$1]=$(blockdev --getra "$device")
    losetup --direct-io=on "$device"
    blockdev --setra 256 "$device" # Linux's usual 128 KiB
    mkdir "$memory_group-$1" "$disk_group-$1"
}

limit_machine() { # number, MiB of memory, bytes a second, reads a second
    local id
    id=$(< "/sys/block/${devices[$1]}/dev")
    echo "$2M" > "$memory_group-$1/memory.limit_in_bytes"
    echo "$id $3" > "$disk_group-$1/blkio.throttle.read_bps_device"
    echo "$id $4" > "$disk_group-$1/blkio.throttle.read_iops_device"
}

reads_of() { awk '{ print $1 }' "/sys/block/${devices[$1]}/stat"; }
read_mib_of() { awk '{ printf "%.0f", $3 / 2048 }' "/sys/block/${devices[$1]}/stat"; }

remove_machines() {
    local number
    for number in "${!devices[@]}"; do
        blockdev --setra "${read_aheads[$number]}" "/dev/${devices[$number]}"
        umount --lazy "$data/volume$number"
        rm -r "$data/volume$number"{,.img}
        rmdir "$memory_group-$number" "$disk_group-$number" || true
        unset "devices[$number]"
    done
}
