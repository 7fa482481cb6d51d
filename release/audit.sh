#!/usr/bin/env bash
# Fails if the NuGet feed has an advisory for one of the packages, or cannot be asked. A build only warns of these.
#
#   release/audit.sh
set -euo pipefail
source "$(dirname "$0")/common.sh"
require dotnet
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# NuGet keeps advisories in its HTTP cache, even with --no-http-cache.
NUGET_HTTP_CACHE_PATH=$scratch/http dotnet restore KvOperator.sln --locked-mode --artifacts-path "$scratch" -v q \
    --nologo -p:NuGetAudit=true -p:AdvisoriesAreErrors=true ||
    fail "the packages did not pass the audit. NU1900 means that the feed did not answer." \
        "If a package has an advisory, raise its version in Directory.Packages.props," \
        "or accept the advisory there with <NuGetAuditSuppress Include=\"URL\" />."
