#!/usr/bin/env bash
# Measures how long the undo of a Kubernetes namespace takes after its confirmation, and how much memory it needs.
# Three members hold the objects, and the deleted namespace had a tenth of them. Takes about 5 minutes.
#
#   tests/Kv.Benchmarks/measure-undo.sh
#
# Settings: SIZES ("100000 1000000") of the store in objects, and those of measure.sh
set -euo pipefail

members=3
source "$(dirname "$0")/measure.sh"
archiver=
trap '[ -z "$archiver" ] || kill "$archiver"; finish' EXIT

# The kernel reports the peak memory of a process that has ended only to its parent.
timed() {
    python3 -c 'import resource, subprocess, sys, time
start = time.monotonic()
subprocess.run(sys.argv[1:], check=True)
print(f"{time.monotonic() - start:.1f} s, {resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss >> 10} MiB")' "$@"
}

prepare
for size in ${SIZES:-100000 1000000}; do
    start_servers ours
    "${node[@]}" archive run --endpoints "$(url_of 1)" --to "file://$data/archive-$size" --interval 1s \
        --listen 127.0.3.9:2382 > "$data/archiver.log" 2>&1 &
    archiver=$!
    timeout "$STEP_SECONDS" curl -fs -o /dev/null --retry 20 --retry-all-errors http://127.0.3.9:2382/status
    node "$root/tests/Kv.Benchmarks/fill-namespace.js" "$(url_of "$leader")" "$size"
    undo=(timeout "$STEP_SECONDS" "${node[@]}" archive undo --endpoints "$(url_of 1)" --scratch "$data"
        --from "file://$data/archive-$size" --kubernetes-namespace shop)
    apply=$("${undo[@]}" | grep -o -- '--apply=[0-9]*')
    echo "$size objects: $(timed "${undo[@]}" "$apply" | tail -n 2 | xargs)"
    kill "$archiver" && wait "$archiver" || true
    archiver=
    stop_servers
done
