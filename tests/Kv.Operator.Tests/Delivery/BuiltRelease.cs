using System.Diagnostics;
using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Delivery;

/// <summary>The folder that release/build.sh writes. If <c>KV_RELEASE_FOLDER</c> is set, it names one that is already
/// built: the build may need a NuGet feed, which the real cluster's network cannot reach.</summary>
public sealed class BuiltRelease : IDisposable
{
    private readonly TempDirectory _own = new();
    private string? _built = Environment.GetEnvironmentVariable("KV_RELEASE_FOLDER");

    /// <summary>Copies the release, so that a test can damage it, and has nothing else beside it.</summary>
    public async Task CopyToAsync(string folder)
    {
        if (_built is null)
        {
            string script = Path.Combine(ChartFiles.Root, "release", "build.sh");
            await Tool.RunAsync(
                new ProcessStartInfo("bash", [script, "--local-bases", "--out", _own.Path]), TimeSpan.FromMinutes(20));
            _built = _own.Path;
        }

        foreach (string file in Directory.GetFiles(_built))
            File.Copy(file, Path.Combine(folder, Path.GetFileName(file)));
    }

    public void Dispose() => _own.Dispose();
}
