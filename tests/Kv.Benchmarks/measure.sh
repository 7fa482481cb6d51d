# Sourced by compare.sh, compare-cluster.sh and others. Starts kv-node and a real etcd in turn, runs loads, and
# prints medians and ratios. The caller sets scenarios (an array; each needs a function run_NAME) and members (a count).
#
# Settings:   PAIRS (5), WARMUP (300000) and REQUESTS (100000) of h2load, SECONDS_EACH of the timed ones (10),
#             DATA (where data goes), SIDES ("ours etcd"; "etcd etcd" tries the script; "ours" runs one side), KV_CACHE,
#             KV_ETCD (a program of etcd 3.5 or later; else Debian's 3.5 is fetched),
#             KV_NODE (a published node; else it is published first, which takes minutes),
#             KV_BENCH (a built kv-bench.dll; else it is built first),
#             SERVER_CPUS and LOAD_CPUS (as for taskset: "0" and "1" keep servers and h2load from taking each other's time),
#             TLS=1 (TLS on the client and peer ports, in the scripts that compare with etcd or another build)
# etcd gets its best settings: gRPC on a port of its own, and the snapshot count of etcd 3.7.
# Each server is fresh for each run, with its data on the same disk. Every step has a time limit.

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
PAIRS=${PAIRS:-5}
WARMUP=${WARMUP:-300000}
REQUESTS=${REQUESTS:-100000}
SECONDS_EACH=${SECONDS_EACH:-10}
read -r -a sides <<< "${SIDES:-ours etcd}"
on_load_cpus=(${LOAD_CPUS:+taskset -c "$LOAD_CPUS"})

data=$(mktemp -d "${DATA:-/tmp}/kv-compare.XXXXXX")
results=$data/results
pids=()              # indexed by member number, starting at 1
extra=()             # extra server flags
headers=()           # extra h2load options
identity=()          # the options of kv-bench for a client certificate
cgroup=              # if set, member N runs in the cgroup $cgroup-N
leader=1
initial=
scheme=http          # of the client and peer URLs
[ "${TLS:-}" != 1 ] || scheme=https
: "${STEP_SECONDS:=590}"

finish() {
    stop_servers
    remove_cgroups
    rm -rf "$data"
}

remove_cgroups() {
    [ -z "$cgroup" ] || rmdir "$cgroup"-*
    cgroup=
}
trap finish EXIT

issue() { # name, options of openssl
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj "/CN=$1" -days 2 \
        -keyout "$data/$1.key" -out "$data/$1.crt" "${@:2}" 2> /dev/null
}

issue_certificates() {
    issue ca
    issue member -CA "$data/ca.crt" -CAkey "$data/ca.key" -addext basicConstraints=CA:FALSE \
        -addext subjectAltName=IP:127.0.0.1,IP:127.0.3.1,IP:127.0.3.2,IP:127.0.3.3
    bench=(env "SSL_CERT_FILE=$data/ca.crt" "${bench[@]}")
    export ETCDCTL_CACERT=$data/ca.crt
}

prepare() {
    etcd=${KV_ETCD:-$("$root/tests/tools/get-etcd.sh" 3.5.30)/usr/bin/etcd}
    [ -n "${KV_BENCH:-}" ] || dotnet build "$root/tests/Kv.Benchmarks" -c Release -v q --nologo >&2
    if [ -z "${KV_NODE:-}" ]; then bash "$root/tests/tools/publish-node.sh" "$data/node" >&2; fi
    bench=(dotnet "${KV_BENCH:-$root/artifacts/bin/Kv.Benchmarks/release/kv-bench.dll}")
    node=("${KV_NODE:-$data/node/kv-node}")
    [ "$scheme" = http ] || issue_certificates
    "${bench[@]}" frame put > "$data/put.frame"
    "${bench[@]}" frame range > "$data/range.frame"
    "${bench[@]}" frame range --serializable > "$data/serializable.frame"
    "${bench[@]}" frame range --span 10000 --keys 10100 --sequential > "$data/range10k.frame"
    for number in $(seq "$members"); do
        initial+="${initial:+,}m$number=$scheme://$(peer_of "$number")"
    done
}

client_of() { echo "127.0.3.$1:23790"; }
peer_of() { echo "127.0.3.$1:23800"; }
url_of() { echo "$scheme://$(client_of "$1")"; }
http_of() { echo "http://127.0.3.$1:23810"; } # where /health and /metrics are

start_member() { # ours|etcd, number
    local program client peer flags=(--listen-metrics-urls "$(http_of "$2")")
    if [ "$1" = ours ]; then program=("${node[@]}"); else program=("$etcd"); fi
    [ -z "${SERVER_CPUS:-}" ] || program=(taskset -c "$SERVER_CPUS" "${program[@]}")
    [ -z "$cgroup" ] || program=(sh -c 'echo $$ > "$0/cgroup.procs" && exec "$@"' "$cgroup-$2" "${program[@]}")
    ! declare -F member_flags > /dev/null || member_flags "$1" "$2"
    [ "$1" = ours ] || flags+=(--listen-client-http-urls "$scheme://127.0.3.$2:23820" --snapshot-count 10000)

    # Clients need no certificate, because h2load cannot send one.
    [ "$scheme" = http ] || flags+=(--{,peer-}cert-file="$data/member.crt" --{,peer-}key-file="$data/member.key"
        --peer-trusted-ca-file="$data/ca.crt" --peer-client-cert-auth)
    client=$(client_of "$2")
    peer=$(peer_of "$2")
    "${program[@]}" --name "m$2" --data-dir "$data/m$2" --log-level warn --quota-backend-bytes 8589934592 \
        --listen-client-urls "$scheme://$client" --advertise-client-urls "$scheme://$client" \
        --listen-peer-urls "$scheme://$peer" --initial-advertise-peer-urls "$scheme://$peer" \
        --initial-cluster "$initial" "${flags[@]}" ${extra[@]+"${extra[@]}"} > "$data/log$2" 2>&1 &
    pids[$2]=$!
}

await_member() { # number
    local until=$((SECONDS + STEP_SECONDS))
    while [ "$SECONDS" -lt "$until" ]; do
        if curl -s -o /dev/null --max-time 5 -f "$(http_of "$1")/health"; then return 0; fi
        kill -0 "${pids[$1]}" 2>/dev/null || break
        sleep 0.02
    done
    echo "member $1 does not serve:" >&2
    tail -n 20 "$data/log$1" >&2
    exit 1
}

metric() { # member, name
    curl -s --max-time 5 "$(http_of "$1")/metrics" | awk -v name="$2" '$1 == name { printf "%.0f", $2 }'
}

start_servers() { # ours|etcd
    local number
    for number in $(seq "$members"); do start_member "$1" "$number"; done
    for number in $(seq "$members"); do await_member "$number"; done
    find_leader
}

find_leader() {
    local number tries
    for tries in $(seq 1 500); do
        for number in "${!pids[@]}"; do
            if [ "$(metric "$number" etcd_server_is_leader)" = 1 ]; then
                leader=$number
                return
            fi
        done
        sleep 0.02
    done
    echo "no leader" >&2
    exit 1
}

stop_member() { # number, signal
    local pid=${pids[$1]} tries
    unset "pids[$1]"
    kill "-$2" "$pid" 2>/dev/null || true
    for tries in $(seq 1 750); do
        kill -0 "$pid" 2>/dev/null || break
        sleep 0.02
    done
    kill -KILL "$pid" 2>/dev/null || true
    wait "$pid" 2>/dev/null || true
}

stop_servers() {
    local number
    for number in "${!pids[@]}"; do stop_member "$number" TERM; done
}

# Summed over all members.
cpu_ticks() {
    local pid
    for pid in "${pids[@]}"; do sed 's/.*) //' "/proc/$pid/stat"; done | awk '{ sum += $12 + $13 } END { print sum }'
}

# The leader's memory, in bytes.
memory() { awk -v name="$1:" '$1 == name { printf "%.0f\n", $2 * 1024 }' "/proc/${pids[$leader]}/status"; }

note() { echo "$scenario $column $1 $2" >> "$results"; } # metric value

# Prints the results after the given number, so that the spread behind the medians can be seen.
noted_after() { awk -v seen="$1" 'NR > seen { printf " %s=%s", $3, $4 }' "$results"; }

kv_bench() {
    timeout $((STEP_SECONDS + 10)) "${bench[@]}" "$@" --endpoints "$(url_of "$leader")" --pid "${pids[$leader]}" \
        ${identity[@]+"${identity[@]}"} > "$data/out" || { echo "kv-bench $*:" >&2; cat "$data/out" >&2; exit 1; }
}
told() { awk -v name="$1" '$1 == name { print $2 }' "$data/out"; }

ctl() { "${node[@]}" etcdctl --endpoints "$(url_of "$leader")" --command-timeout "${STEP_SECONDS}s" "$@"; }
revision() { metric "$leader" etcd_debugging_mvcc_current_revision; }
compact() { ctl compaction --physical "$(revision)" > /dev/null; }

# Runs a command under 100 puts a second. The load stops at the end of its input.
# A put that times out is a result: etcd's defragmentation blocks the one that it finds in flight.
measure_during() { # name, command
    local name=$1 start
    shift
    {
        sleep 2
        start=$(date +%s%N)
        "$@" > /dev/null || exit # the "||" below turns "set -e" off here
        note "${name}_ms" $((($(date +%s%N) - start) / 1000000))
        sleep 0.5
    } | kv_bench put --rate 100 --clients 50 --warmup 1.5 --duration "$STEP_SECONDS" --until-input-ends ||
        { [ "${PIPESTATUS[0]}" = 0 ] && grep -q '^first_error.*request timed out' "$data/out"; } || exit 1
    note "${name}_put_errors" "$(told errors)"
    note "${name}_put_p99_us" "$(told p99_us)"
    note "${name}_put_max_us" "$(told max_us)"
}

h2load_run() { # method, frame
    # Servers run for months, so warm-up costs (compiling, growing) are not measured on either side.
    h2load_measure "$1" "$2" 100 10 "$WARMUP" "$REQUESTS"
}

# Computed from an h2load log, in microseconds.
p99_of() { sort -n -k3,3 "$1" | awk '{ v[NR] = $3 } END { print v[int(NR * 0.99 + 0.5)] }'; }

h2load_measure() { # method, frame, connections, streams, requests to warm up, requests to measure
    local before after url load=(${on_load_cpus[@]+"${on_load_cpus[@]}"} timeout 300 h2load -c "$3" -m "$4" -t 1 "--data=$2"
        -H 'content-type: application/grpc' -H 'te: trailers' ${headers[@]+"${headers[@]}"})
    url="$(url_of "$leader")$1"
    "${load[@]}" -n "$5" "$url" > /dev/null
    before=$(cpu_ticks)
    "${load[@]}" -n "$6" "$url" > "$data/out"
    after=$(cpu_ticks)
    must_have_succeeded "$6" "$data/out"
    note per_second "$(sed -nE 's/^finished in .*, ([0-9.]+) req\/s.*/\1/p' "$data/out")"
    note cpu_us "$(awk -v t=$((after - before)) -v n="$6" 'BEGIN { print t * 10000 / n }')"

    # h2load makes a system call to log each response. On shared CPUs, that costs the faster server a quarter of its
    # rate and the slower server little. Metrics that need the log therefore use a separate run.
    "${load[@]}" -n "$6" --log-file="$data/h2.log" "$url" > "$data/out"
    must_have_succeeded "$6" "$data/out"
    note p99_us "$(p99_of "$data/h2.log")"
    rm -f "$data/h2.log"
}

must_have_succeeded() { # requests, what h2load printed
    grep -q " $1 succeeded, 0 failed, 0 errored" "$2" || { cat "$2" >&2; exit 1; }
}

# A refused put answers with HTTP 200 too; only the revision shows what was really written.
must_have_written() {
    local revision
    revision=$(metric "$leader" etcd_debugging_mvcc_current_revision)
    [ "$revision" -gt "$((REQUESTS + WARMUP))" ] || { echo "only $revision revisions after $REQUESTS puts" >&2; exit 1; }
}

run_put() { h2load_run /etcdserverpb.KV/Put "$data/put.frame"; must_have_written; }

run_range() {
    kv_bench put --sequential --total 1 --keys 1
    h2load_run /etcdserverpb.KV/Range "$data/range.frame"
}

fill_span() {
    local span=${SPAN:-10000}
    kv_bench txn --sequential --span 100 --total $((span / 100)) --keys "$span" --value-bytes 1024
    "${bench[@]}" frame range --span "$span" > "$data/span.frame"
}

run_serializable() {
    kv_bench put --sequential --total 1 --keys 1
    h2load_run /etcdserverpb.KV/Range "$data/serializable.frame"
}

print_table() { # names of the two columns
    echo "| scenario | metric | $1 | $2 | $1 / ${2%% *} |"
    echo "|---|---|---|---|---|"
    sort "$results" | awk '
        function median(key,   n, i, j, t, v) {
            n = split(all[key], v, " ")
            for (i = 2; i <= n; i++)
                for (j = i; j > 1 && v[j - 1] + 0 > v[j] + 0; j--) { t = v[j]; v[j] = v[j - 1]; v[j - 1] = t }
            return n % 2 ? v[(n + 1) / 2] : (v[n / 2] + v[n / 2 + 1]) / 2
        }
        {
            row = $1 SUBSEP $3
            if (!(row in seen)) { seen[row] = 1; order[++rows] = row }
            all[row, $2] = all[row, $2] " " $4
        }
        END {
            for (i = 1; i <= rows; i++) {
                row = order[i]
                split(row, name, SUBSEP)
                a = median(row SUBSEP "first")
                b = median(row SUBSEP "second")
                ratio = (b > 0) ? sprintf("%.2f", a / b) : "-"
                digits = a < 100 && b < 100 ? "%.2f" : "%.0f"
                printf("| %s | %s | " digits " | " digits " | %s |\n", name[1], name[2], a, b, ratio)
            }
        }'
}

etcd_name() { "$etcd" --version | awk 'NR == 1 { print "etcd", $3 }'; }

# Runs each scenario PAIRS times on both sides, and prints the table.
run_scenarios() {
    local pair turn turns side seen
    prepare
    : > "$results"
    for scenario in "${scenarios[@]}"; do
        for pair in $(seq 1 "$PAIRS"); do
            # The order alternates between pairs.
            if [ $((pair % 2)) = 1 ]; then turns="0 1"; else turns="1 0"; fi
            for turn in $turns; do
                side=${sides[$turn]:-}
                [ -n "$side" ] || continue
                rm -rf "$data"/m[0-9]*
                column=first
                [ "$turn" = 0 ] || column=second
                extra=()
                ! declare -F "flags_$scenario" > /dev/null || "flags_$scenario"
                seen=$(wc -l < "$results")
                start_servers "$side"
                "run_$scenario"
                stop_servers
                remove_cgroups
                echo "$scenario, pair $pair of $PAIRS, $side:$(noted_after "$seen")" >&2
            done
        done
    done
    print_table ours "$(etcd_name)"
}
