# Provides the few things that the quick tests and the sandbox need besides the .NET SDK. Each function uses the
# machine's copy if there is one. Otherwise it unpacks a package into the cache, or fails and names the package.

export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 MSBUILDDISABLENODEREUSE=1
tools=$(cd -P "$(dirname "${BASH_SOURCE[0]}")" && pwd)

has() { command -v "$1" > /dev/null; }

need_dotnet() {
    has dotnet || { echo "dotnet is not on the PATH. Install the .NET 11 SDK (dotnet-sdk-11.0)." >&2; return 1; }
    # Without this variable, the built programs find .NET only in its default folders.
    export DOTNET_ROOT=${DOTNET_ROOT:-$(dirname "$(readlink -f "$(command -v dotnet)")")}
}

# kv-node loads this library for HTTP/2, unless it was compiled ahead of time.
need_nghttp2() {
    local folder library
    [[ $(PATH=$PATH:/sbin:/usr/sbin ldconfig -p 2> /dev/null) != *libnghttp2.so.14* ]] || return 0
    folder=$(bash "$tools/get-package.sh" libnghttp2-14) || return
    library=$(find "$folder" -name libnghttp2.so.14)
    export LD_LIBRARY_PATH=${library%/*}${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}
}

need_program() { # PROGRAM PACKAGE [SUITE]
    local folder
    ! has "$1" || return 0
    folder=$(bash "$tools/get-package.sh" "${@:2}") || return
    export PATH=$PATH:$folder/usr/bin
}

need_kubectl() {
    local folder
    if ! has kubectl && has npm && has unzip && folder=$(bash "$tools/get-kubectl.sh"); then
        export PATH=$PATH:$folder
    fi
    need_program kubectl kubectl trixie # Debian 12 has kubectl 1.20, which cannot apply manifests to the sandbox
}
