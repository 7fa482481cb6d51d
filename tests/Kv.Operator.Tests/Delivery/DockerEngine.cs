using System.Diagnostics;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Delivery;

/// <summary>Builds the images with Docker, and runs scripts beside an engine that has them. After the build of
/// <c>tests/run.sh</c>, every step comes from the engine's cache.</summary>
public sealed class DockerEngine : IAsyncLifetime
{
    private const string Prelude =
        """
        # After a timeout, it prints the last results of the health check.
        await_health() { # CONTAINER STATUS
            local deadline=$((SECONDS + 120))
            until [ "$(docker inspect --format '{{.State.Health.Status}}' "$1")" = "$2" ]; do
                [ "$SECONDS" -lt "$deadline" ] || { docker inspect --format '{{json .State}}' "$1" >&2; return 1; }
                sleep 0.2
            done
        }
        """;

    public async ValueTask InitializeAsync() => await BuildImagesAsync();

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    internal static Task BuildImagesAsync() => Tool.RunAsync(
        new ProcessStartInfo("bash", [$"{ChartFiles.Root}/tests/tools/build-with-docker.sh"]),
        TimeSpan.FromMinutes(30));

    /// <summary>Runs a script in the root of the repository, and returns its output. <c>NODE</c> and <c>OPERATOR</c>
    /// name the images, and <c>FILES</c> is an empty folder.</summary>
    internal static async Task<string> RunAsync(params string[] lines)
    {
        using var files = new TempDirectory();
        string script = string.Join('\n', [Prelude, .. lines]);
        var start = new ProcessStartInfo("bash", ["tests/tools/with-docker.sh", "bash", "-euc", script])
        {
            WorkingDirectory = ChartFiles.Root,
            Environment =
            {
                ["NODE"] = $"localhost/kvoperator/kv-node:{Releases.Current}",
                ["OPERATOR"] = $"localhost/kvoperator/kv-operator:{Releases.Current}",
                ["FILES"] = files.Path,
            },
        };
        return await Tool.RunAsync(start, TimeSpan.FromMinutes(8));
    }
}
