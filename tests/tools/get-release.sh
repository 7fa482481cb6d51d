#!/usr/bin/env bash
# Builds the programs of an earlier release from this repository's history, for the tests of upgrades.
#
#   tests/tools/get-release.sh [COMMIT]      prints the folder; the default is the last line of tests/releases.txt
#   tests/tools/get-release.sh --check       only checks that this checkout has that last commit
#
# The folder has node/kv-node, operator/kv-operator, crds/ and rules.yaml. The node is not compiled ahead of time,
# which would take minutes. The folder is kept in ${KV_CACHE:-<repository>/.cache}. If a shallow clone lacks the commit,
# it is fetched from origin. A release for an earlier .NET is built with this checkout's SDK, and runs on its runtime.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)

fail() {
    echo "get-release.sh: $*" >&2
    exit 1
}

releases() { tr -d '\r' < "$root/tests/releases.txt"; }

has_commit() { git -C "$root" cat-file -e "$commit^{commit}" 2> /dev/null; }

need_commit() {
    has_commit || { git -C "$root" fetch -q origin "$commit" >&2 && has_commit; } ||
        fail "the commit $commit is not in this checkout, and origin did not provide it." \
            "Use a Git clone with the full history, and check the hash in tests/releases.txt."
}

! wrong=$(releases | grep -nvE -m 1 '^([0-9a-f]{40})?$') ||
    fail "line ${wrong%%:*} of tests/releases.txt must be a full commit hash, not '${wrong#*:}'."
case ${1:---check} in
    -h | --help) sed -n '2,/^set /s/^# \?//p' "$0"; exit ;;
    --check) commit=$(releases | grep . | tail -n 1) || fail "tests/releases.txt lists no release." ;;
    *)
        [[ $1 =~ ^[0-9a-f]{7,40}$ ]] && commit=$(releases | grep -m 1 "^$1") ||
            fail "$1 is not a commit in tests/releases.txt. For a new release, first add its full hash there."
        ;;
esac
target=$(realpath -m "${KV_CACHE:-$root/.cache}/release-${commit:0:8}")
[ -d "$target" ] || need_commit
[ "${1:-}" != --check ] || exit 0

build() { # PROJECT FOLDER
    dotnet build "$1" -c Release -v q --nologo -p:RestoreLockedMode=true -p:NuGetAudit=false -p:RollForward=Major \
        -p:RunAnalyzers=false -p:GenerateDocumentationFile=false -nodeReuse:false >&2
    mkdir -p "$2"
    cp -r "artifacts/bin/${1##*/}/release/." "$2"
}

if [ ! -d "$target" ]; then
    mkdir -p "${target%/*}"
    source=$(mktemp -d) draft=$(mktemp -d "$target.XXXXXX")
    trap 'rm -rf "$source" "$draft"' EXIT
    git -C "$root" archive "$commit" -- . ':!tests/fixtures' | tar -x -C "$source"
    cp "$root/global.json" "$source"
    cd "$source"
    build node/Kv.Server "$draft/node"
    backup=$(grep -l '<AssemblyName>kv-backup<' node/*/*.csproj || true) # its project differs between releases
    [ -z "$backup" ] || build "${backup%/*}" "$draft/node/backup"
    build operator/Kv.Operator "$draft/operator"
    dotnet build-server shutdown --vbcscompiler > /dev/null
    cp -r crds charts/kv-operator/files/rules.yaml "$draft"
    chmod 755 "$draft"
    mv -T "$draft" "$target" || [ -d "$target" ] # another run may have built it meanwhile
fi
echo "$target"
