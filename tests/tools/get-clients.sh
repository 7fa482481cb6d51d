#!/usr/bin/env bash
# Downloads npm's etcd3 and builds the application of dotnet-etcd, for the programs in tests/clients. Prints the folder
# that contains node_modules, and then the application's folder. install-tools.sh --all also installs python3-etcd3.
set -euo pipefail
cd "$(dirname "$0")/../.."

bash tests/tools/get-npm-package.sh etcd3 1.1.2
sources=$(cat tests/clients/dotnet/*.{cs,csproj,json} | sha256sum)
target=${KV_CACHE:-$PWD/.cache}/dotnet-etcd-${sources:0:12}
if [ ! -e "$target/built" ]; then
    dotnet build tests/clients/dotnet -c Release -v q --nologo -p:RestoreLockedMode=true -o "$target" >&2
    touch "$target/built"
fi
echo "$target"
