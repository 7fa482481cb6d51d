#!/usr/bin/env bash
# Downloads Ruby's library for etcd from RubyGems. Its only dependency, gRPC, comes from Debian's package ruby-grpc.
# On a machine that cannot reach RubyGems, KV_ETCDV3 can name a checkout of the library.
#
#   tests/tools/get-etcdv3.sh      prints the folder that contains the library's lib
set -euo pipefail
cd "$(dirname "$0")/../.."

version=0.11.6
cache=${KV_CACHE:-$PWD/.cache}
folder=${KV_ETCDV3:-$cache/gems/gems/etcdv3-$version}
if [ -z "${KV_ETCDV3:-}" ] && [ ! -d "$folder" ]; then
    gem install etcdv3 --version "$version" --ignore-dependencies --no-document --install-dir "$cache/gems" >&2 ||
        { echo "get-etcdv3.sh: cannot download etcdv3. Set KV_ETCDV3 to a checkout of it." >&2; exit 1; }
fi
[ -f "$folder/lib/etcdv3.rb" ] || { echo "get-etcdv3.sh: $folder has no lib/etcdv3.rb" >&2; exit 1; }
echo "$folder"
