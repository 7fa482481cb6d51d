using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Programs;
using Kv.Sandbox.Json;
using Kv.Testing;

namespace Kv.Operator.Tests.Charts;

/// <summary>Builds both images once for all tests, with the README's commands and in separate container storage. If
/// <c>KV_IMAGE_STORAGE</c> is set, uses the images that <c>build-images.sh</c> has left there.</summary>
public sealed class BuiltImages : IAsyncLifetime
{
    private const string Registry = "localhost";

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(20);

    private static readonly string? Kept = Environment.GetEnvironmentVariable("KV_IMAGE_STORAGE");

    private readonly TempDirectory _own = new();
    private readonly ConcurrentDictionary<string, string> _mounted = new();

    private string Storage => Kept ?? _own.Path;

    /// <summary>The image's runtime configuration.</summary>
    internal async Task<JsonObject> InspectAsync(string name)
    {
        JsonObject found = JsonFields.ParseObject(
            await Tool.RunAsync(Buildah("inspect", "--type", "image", ImageOf(name)), WaitTimeout));
        return found.Map("Docker", "config") ?? [];
    }

    /// <summary>Mounts an image and returns its root directory.</summary>
    internal async Task<string> MountAsync(string name, string variant = "")
    {
        if (_mounted.TryGetValue(name + variant, out string? known))
            return known;
        string container = await Tool.RunAsync(Buildah("from", "--pull-never", ImageOf(name) + variant), WaitTimeout);
        return _mounted[name + variant] = (await Tool.RunAsync(Buildah("mount", container.Trim()), WaitTimeout)).Trim();
    }

    /// <summary>Builds a command that runs in an image as non-root, with a read-only root file system.</summary>
    /// <param name="root">The image's root directory.</param>
    /// <param name="data">The data volume; null if the image has none.</param>
    internal static ProcessStartInfo Command(string root, string? data, params string[] command)
    {
        string volume = data is null ? "" : $"mount --bind {data} {root}/var/lib/kv";
        string script =
            $"""
            set -e
            mount --bind {root} {root}
            {volume}
            mount -t proc proc {root}/proc
            mount --bind /dev {root}/dev
            mount -o remount,ro,bind {root}
            exec env -i DOTNET_EnableDiagnostics=0 /usr/sbin/chroot --userspec=65532:65532 {root} "$@"
            """;
        return new ProcessStartInfo("unshare", ["--mount", "/bin/sh", "-c", script, "sh", .. command]);
    }

    /// <summary>Starts a command in an image. The caller reads its output and kills it.</summary>
    internal static Process Start(string root, string data, params string[] command)
    {
        ProcessStartInfo start = Command(root, data, command);
        start.RedirectStandardError = true;
        return Process.Start(start)!;
    }

    public async ValueTask InitializeAsync()
    {
        if (Kept is not null)
            return;
        await Tool.RunAsync(
            new ProcessStartInfo(
                "bash", [Path.Combine(ChartFiles.Root, "tests", "tools", "build-images.sh"), Storage]),
            WaitTimeout);
    }

    public async ValueTask DisposeAsync()
    {
        await Tool.TryAsync(Buildah("rm", "--all"), WaitTimeout);
        if (Kept is null)
            await Tool.TryAsync(Buildah("rmi", "--all", "--force"), WaitTimeout);
        _own.Dispose();
    }

    private static string ImageOf(string name) => $"{Registry}/kvoperator/kv-{name}:{Releases.Current}";

    private ProcessStartInfo Buildah(params string[] words) => new(
        "buildah", ["--root", Path.Combine(Storage, "root"), "--runroot", Path.Combine(Storage, "run"), .. words]);
}
