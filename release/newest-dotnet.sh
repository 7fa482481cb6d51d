#!/usr/bin/env bash
# Prints the newest patch of .NET for which your NuGet feed has every package that the node is compiled with.
set -euo pipefail
cd "$(dirname "$0")/.."
minor=$(sed -nE 's/.*<TargetFramework>net([0-9.]+)<.*/\1/p' Directory.Build.props)
packages=(microsoft.dotnet.ilcompiler microsoft.net.illink.tasks runtime.linux-{x64,arm64}.microsoft.dotnet.ilcompiler
    microsoft.{netcore.app.runtime{,.nativeaot},aspnetcore.app.runtime}.linux-{x64,arm64})

fetch() { curl --fail --silent --show-error --location --max-time 30 --retry 3 "$1"; }

feed=$(dotnet nuget list source --format short | awk '$1 ~ /^E/ && $2 ~ /^http/ && !seen++ { print $2 }')
base=$(fetch "${feed:?no NuGet feed is enabled}" |
    jq -r 'first(.resources[] | select(."@type" == "PackageBaseAddress/3.0.0"))."@id"')
for package in "${packages[@]}"; do fetch "${base%/}/$package/index.json"; done |
    jq -r '.versions[]' | grep -Ex "$minor\.[0-9]+" | sort -V | uniq -c |
    awk -v all="${#packages[@]}" '$1 == all { newest = $2 } END { print newest; exit newest == "" }'
