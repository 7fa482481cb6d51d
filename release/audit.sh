#!/usr/bin/env bash
# Fails if the NuGet feed has an advisory for one of the packages, or cannot be asked. A build only warns of these.
#
#   release/audit.sh
set -euo pipefail
source "$(dirname "$0")/common.sh"
require dotnet
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

dotnet restore KvOperator.sln --locked-mode --no-http-cache --artifacts-path "$scratch" -v q --nologo \
    -p:NuGetAudit=true -p:AdvisoriesAreErrors=true ||
    fail "the packages did not pass the audit. Raise a package with an advisory in Directory.Packages.props," \
        "or accept the advisory there with <NuGetAuditSuppress Include=\"URL\" />."
