#!/usr/bin/env bash
# Sends three members four times their maximum load for a minute. Reports the remaining throughput, the leader's
# memory, whether it stays leader, and whether renewed leases survive.
#
#   tests/Kv.Benchmarks/overload.sh          fails below 80 % of the maximum
#
# The maximum is measured for MAXIMUM_SECONDS before and after, because a short burst overstates the sustainable rate.
#
# Settings: SECONDS_EACH (60), GOODPUT (0.8), MAXIMUM_SECONDS (40), KV_NODE (as in measure.sh)
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
dotnet build tests/Kv.Interop.Tests -c Release -v q --nologo >&2
[ -n "${KV_NODE:-}" ] || bash tests/tools/publish-node.sh artifacts/published >&2
KV_NODE=${KV_NODE:-$PWD/artifacts/published/kv-node} \
KV_OVERLOAD_MAXIMUM_SECONDS=${MAXIMUM_SECONDS:-40} KV_OVERLOAD_SECONDS=${SECONDS_EACH:-60} KV_OVERLOAD_GOODPUT=${GOODPUT:-0.8} \
    timeout 600 dotnet artifacts/bin/Kv.Interop.Tests/release/Kv.Interop.Tests.dll -noLogo -noColor -showLiveOutput \
    -class "*OverloadTests"
