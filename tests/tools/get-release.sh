#!/usr/bin/env bash
# Builds the programs of an earlier release from this repository's history, for the tests of upgrades.
#
#   tests/tools/get-release.sh [COMMIT]      prints the folder; the default is the last line of tests/releases.txt
#
# The folder has node/kv-node, operator/kv-operator, crds/ and rules.yaml. The node is not compiled ahead of time,
# which would take minutes. The folder is kept in ${KV_CACHE:-<repository>/.cache}.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
wanted=${1:-$(tail -n 1 "$root/tests/releases.txt")}
[[ $wanted =~ ^[0-9a-f]{7,40}$ ]] && commit=$(grep -m 1 "^$wanted" "$root/tests/releases.txt") ||
    { echo "get-release.sh: $wanted is not a commit in tests/releases.txt" >&2; exit 2; }
target=$(realpath -m "${KV_CACHE:-$root/.cache}/release-${commit:0:8}")

has_commit() { git -C "$root" cat-file -e "$commit^{commit}" 2> /dev/null; }

build() { # PROJECT FOLDER
    dotnet build "$1" -c Release -v q --nologo -p:RestoreLockedMode=true -p:NuGetAudit=false \
        -p:RunAnalyzers=false -p:GenerateDocumentationFile=false -nodeReuse:false >&2
    mkdir -p "$2"
    cp -r "artifacts/bin/${1##*/}/release/." "$2"
}

if [ ! -d "$target" ]; then
    has_commit || git -C "$root" fetch -q origin "$commit" >&2 || true # a shallow clone lacks it
    has_commit || { echo "get-release.sh: this checkout lacks the commit $commit. Use a full clone." >&2; exit 1; }
    mkdir -p "${target%/*}"
    source=$(mktemp -d) draft=$(mktemp -d "$target.XXXXXX")
    trap 'rm -rf "$source" "$draft"' EXIT
    git -C "$root" archive "$commit" -- . ':!tests/fixtures' | tar -x -C "$source"
    cd "$source"
    build node/Kv.Server "$draft/node"
    [ ! -d node/Kv.Backup ] || build node/Kv.Backup "$draft/node/backup"
    build operator/Kv.Operator "$draft/operator"
    dotnet build-server shutdown --vbcscompiler > /dev/null
    cp -r crds charts/kv-operator/files/rules.yaml "$draft"
    chmod 755 "$draft"
    mv -T "$draft" "$target" || [ -d "$target" ] # another run may have built it meanwhile
fi
echo "$target"
