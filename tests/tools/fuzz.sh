#!/usr/bin/env bash
# Fuzzes the node's parsers, guided by coverage. Each target runs until its coverage stops growing, or for SECONDS.
#
#   tests/tools/fuzz.sh [SECONDS [TARGET...]]      the targets are in FuzzTarget.cs; by default, all
#
# KV_SEED selects another sequence of inputs. A finding is printed with its input, which belongs in FindingsTests.
set -euo pipefail
cd "$(dirname "$0")/../.."
tools=${KV_CACHE:-$PWD/.cache}/sharpfuzz-2.3.0
copy=artifacts/bin/Kv.Node.Tests/fuzz-$$ # several runs can share the machine
trap 'rm -rf "$copy"' EXIT

[ -x "$tools/sharpfuzz" ] || dotnet tool install --tool-path "$tools" SharpFuzz.CommandLine --version 2.3.0 > /dev/null
[ -n "${KV_NO_BUILD:-}" ] || dotnet build tests/Kv.Node.Tests -c Release -v q --nologo
cp -a artifacts/bin/Kv.Node.Tests/release "$copy"
for assembly in Kv.Wire Kv.Store Kv.Files Kv.Peers Kv.Raft; do
    "$tools/sharpfuzz" "$copy/$assembly.dll"
done
"$tools/sharpfuzz" "$copy/kv-node.dll" Kv.Server.Gateway
"$tools/sharpfuzz" "$copy/Kv.Client.dll" Kv.Client.Tls

KV_FUZZ_COUNTERS=$(find "$tools" -path '*net10.0*' -name SharpFuzz.Common.dll) KV_FUZZ_SECONDS=${1:-600} \
    KV_FUZZ_TARGETS=${*:2} dotnet "$copy/Kv.Node.Tests.dll" -noLogo -noColor -showLiveOutput \
    -method '*FuzzTests.Mutated_input*'
