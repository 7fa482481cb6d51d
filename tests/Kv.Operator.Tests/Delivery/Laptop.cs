using System.Diagnostics;
using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Delivery;

/// <summary>Imitates the machine of a person who has only Docker, kubectl and Helm. Its scripts run beside a real
/// Docker engine, and their PATH is the one of tests/tools/make-laptop.sh.</summary>
internal sealed class Laptop : IDisposable
{
    /// <summary>The functions of the prelude may use this machine's programs, through <c>$FULL_PATH</c>.</summary>
    private const string Prelude =
        """
        set -Eeuo pipefail
        trap 'echo "FAILED: $BASH_COMMAND" >&2' ERR
        bash tests/tools/make-laptop.sh "$HOME/bin"
        export FULL_PATH=$PATH PATH=$HOME/bin
        for program in dotnet skopeo buildah jq; do [ -z "$(command -v $program)" ]; done

        # Starts a registry on $REGISTRY. Its argument is further YAML for the registry's configuration.
        start_registry() {
          local PATH=$FULL_PATH
          printf 'version: 0.1\nstorage: { filesystem: { rootdirectory: %s } }\nhttp: { addr: "%s" }\n%s\n' \
              "$HOME/registry" "$REGISTRY" "${1:-}" > "$HOME/registry.yaml"
          docker-registry serve "$HOME/registry.yaml" &> "$HOME/registry.log" &
          curl --silent --output /dev/null --noproxy '*' --retry 30 --retry-delay 1 --retry-connrefused \
              "http://$REGISTRY/v2/"
        }

        # Runs a command that must fail, and prints its output.
        refused() { if "$@" 2>&1; then return 1; fi; }
        """;

    private readonly TempDirectory _home = new();

    /// <summary>The variables of the scripts, including those that tests/tools/with-docker.sh reads.</summary>
    public Dictionary<string, string> Variables { get; } = [];

    public string Home => _home.Path;

    /// <summary>Runs a script in the root of the repository, and returns its standard output.</summary>
    public async Task<string> RunAsync(params string[] lines)
    {
        await File.WriteAllLinesAsync(_home["script.sh"], [Prelude, .. lines]);
        var start = new ProcessStartInfo("bash", ["tests/tools/with-docker.sh", "bash", _home["script.sh"]])
        {
            WorkingDirectory = ChartFiles.Root,
            Environment = { ["HOME"] = Home },
        };
        foreach ((string name, string value) in Variables)
            start.Environment[name] = value;
        (int code, string output, string error) = await Tool.TryAsync(start, TimeSpan.FromMinutes(18));
        Assert.True(code == 0, output + error);
        return output;
    }

    public void Dispose() => _home.Dispose();
}
