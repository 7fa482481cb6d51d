#!/usr/bin/env bash
# Breaks the rules that keep data safe, one line at a time, and prints the seed with which the simulator finds each bug.
# For a patch of the operator, the storms with the passive twin take the simulator's place.
#
#   tests/Kv.Simulation.Tests/mutations.sh                  all of Mutations/*.patch
#   tests/Kv.Simulation.Tests/mutations.sh vote-twice ...   those named
#
# It works in a copy of the sources. It fails if a patch does not apply, or if no seed finds a bug.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
seeds_max=2000
seconds_max=900 # a bug can make a simulation endless
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1

build() { # PROJECT OPTION...
    dotnet build "$@" -c Release -v q --nologo > build.log 2>&1 || { tail -n 20 build.log; exit 2; }
}

# A mutation changes one assembly, so only that assembly is built and replaced.
build_broken() { # PATCH
    local project assembly
    project=$(sed -nE 's,^\+\+\+ b/([^/]+/[^/]+)/.*,\1,p' "$1")
    assembly=${project#*/} tests=Kv.Simulation.Tests
    [ "$assembly" != Kv.Operator ] || assembly=kv-operator tests=Kv.Operator.Tests
    sound=artifacts/bin/$tests/release
    [ -d "$sound" ] || build "tests/$tests"
    git apply "$1"
    build "$project" --no-dependencies --no-restore
    git apply --reverse "$1"
    cp -rT "$sound" broken
    cp "artifacts/bin/${project#*/}/release/$assembly.dll" broken
}

run() { timeout "$seconds_max" dotnet "$1/$tests.dll" "${@:2}" > run.log 2>&1; } # FOLDER OPTION...

simulate() { # FOLDER [SEED]
    if [ "$tests" = Kv.Operator.Tests ]; then
        KV_SEED=${2-} KV_FEW_SEEDS=0 run "$1" -class '*TwinStormTests' -noColor -stopOnFail && return
        sed -i -E '/\[FAIL\]/ { N; s/.*\(seed: ([0-9]+)\).*\n */seed \1: / }' run.log
        return 1
    fi
    local rot=()
    [[ $name != repair-* ]] || rot=(--rot 1)
    if [ $# = 2 ]; then run "$1" --seed "$2" "${rot[@]}"; else run "$1" --from 1 --seeds "$seeds_max" "${rot[@]}"; fi
}

is_found() { # NAME
    local finding seed
    simulate broken
    finding=$(grep -am 1 -E '^seed [0-9]+: ' run.log) || { echo "$1: NOT FOUND: $(tail -n 1 run.log)"; return 1; }
    seed=${finding%%:*}
    simulate "$sound" "${seed#seed }" || { echo "$1: $seed also fails without the mutation"; return 1; }
    echo "$1: ${finding:0:120}"
}

[ $# -gt 0 ] || set -- $(basename -s .patch "$here"/Mutations/*.patch)
for name; do
    [ -f "$here/Mutations/$name.patch" ] || { echo "There is no $name.patch in $here/Mutations." >&2; exit 2; }
done

copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
cd "$here/../.."
cp -r --parents Directory.* global.json .editorconfig charts crds docs node operator tests "$copy"
cd "$copy"
git init -q # otherwise git would apply the patches relative to a repository around the copy

missed=0
for name; do
    build_broken "$here/Mutations/$name.patch"
    is_found "$name" || missed=$((missed + 1))
done
echo "the simulator found $(($# - missed)) of $# mutations"
[ "$missed" = 0 ]
