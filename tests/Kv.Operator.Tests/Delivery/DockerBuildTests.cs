using Kv.Operator.Tests.Docs;
using Kv.Testing;

namespace Kv.Operator.Tests.Delivery;

/// <summary>Runs build.sh with stand-ins for Docker and the compiler. For one platform, buildx writes an archive that
/// names an image, where buildah's names a list of images.</summary>
[OutsideGate("ImageTests builds the same Dockerfiles.")]
public sealed class DockerBuildTests
{
    private const string Prelude =
        """
        mkdir -p "$HOME/app" "$HOME/blobs/sha256"
        echo program > "$HOME/app/kv-node"
        tar -czf "$HOME/blobs/sha256/layer" -C "$HOME" app
        echo '{ "layers": [{ "digest": "sha256:layer" }] }' > "$HOME/blobs/sha256/image"
        echo '{ "manifests": [{ "digest": "sha256:image" }] }' > "$HOME/index.json"
        cat > "$HOME/docker" <<'SCRIPT'
        #!/bin/sh
        echo "$*" >> "$HOME/calls"
        case $2 in inspect) exit 1 ;; build) tar -c -C "$HOME" index.json blobs ;; esac
        SCRIPT
        chmod +x "$HOME/docker"
        PATH=$HOME:$PATH
        dotnet() { until [ "$1" = -o ]; do shift; done; mkdir "$2"; touch "$2"/{kubectl-kv,sbom.cdx.json}; }
        export -f dotnet
        """;

    [Fact]
    public async Task The_archives_of_Docker_give_a_release_with_a_tarball()
    {
        using var folder = new TempDirectory();
        string[] commands =
        [
            "release/build.sh --docker --this-machine --out $HOME/out",
            "cat $HOME/calls",
            "{ ! $HOME/out/install.sh you 2>&1; } | grep 'is not a registry'",
            "tar -xOf $HOME/out/kv-node-*.tar.gz --wildcards '*/kv-node'",
        ];

        string output = await DocShell.RunAsync(
            commands.Select(command => (command, command)),
            Prelude,
            new Dictionary<string, string> { ["HOME"] = folder.Path },
            TimeSpan.FromMinutes(2));

        Assert.Matches("(?s)buildx create.*Dockerfile.node.*--target etcd.*Dockerfile.operator.*\nprogram\n$", output);
    }
}
