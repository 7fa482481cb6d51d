#!/usr/bin/env bash
# Regenerates every committed file that is derived from the source: lock files, the references in docs, the CRDs,
# the expected Kubernetes objects, and the generated files of the charts. Review the result with git diff.
#
#   tests/tools/regenerate.sh
set -euo pipefail
cd "$(dirname "$0")/../.."

rewrite() { # PROJECT METHODS
    KV_REWRITE=1 dotnet "artifacts/bin/$1/release/$1.dll" -noLogo -noColor -reporter quiet -method "*.$2"
}

build() { dotnet build "$1" -c Release -v q --nologo; }

build KvOperator.sln
rewrite Kv.Node.Tests 'FlagTableTests.*'
for methods in CRD_files_are_up_to_date 'ApiReferenceTests.*' Every_figure_equals_its_constant 'GoldenTests.*'; do
    rewrite Kv.Operator.Tests "$methods"
done
command -v helm > /dev/null || PATH=$(bash tests/tools/get-kubectl.sh):$PATH
bash charts/generate.sh
build tests/Kv.Operator.Tests # the sandbox and the tests use copies of the CRDs
git status --short
