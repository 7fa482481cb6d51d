using System.Runtime.CompilerServices;

namespace Kv.Interop.Tests.Processes;

/// <summary>The executable of a <see cref="NodeProcess"/>: etcd or kv-node. Both accept etcd's flags, so tests can use
/// either.</summary>
public sealed record NodeProgram(string Name, string File)
{
    /// <summary>The kv-node built with these tests. Set <c>KV_NODE</c> to use another build, such as the published one.
    /// </summary>
    public static readonly NodeProgram Ours = new(
        "kv-node",
        Environment.GetEnvironmentVariable("KV_NODE") ?? Path.Combine(AppContext.BaseDirectory, "kv-node"));

    public static NodeProgram Etcd34 => Of(EtcdRelease.V34);

    public static NodeProgram Etcd35 => Of(EtcdRelease.V35);

    public static NodeProgram Etcd3516 => Of(EtcdRelease.V3516);

    public bool IsOurs => this == Ours;

    /// <summary>The kv-node of a release in <c>tests/releases.txt</c>. The test runner builds it beforehand for the
    /// tests in a namespace EarlierReleases.</summary>
    public static async Task<NodeProgram> OfReleaseAsync(string commit, [CallerFilePath] string test = "")
    {
        string script = Path.GetFullPath("../../../tools/get-release.sh", test);
        ProgramRun found = await ProgramRun.StartAsync("bash", [script, commit]);
        return new NodeProgram($"kv-node {commit}", Path.Combine(found.MustSucceed().Output.Trim(), "node", "kv-node"));
    }

    public override string ToString() => Name;

    /// <summary>Runs an offline command of the program, such as <c>snapshot status FILE</c>.</summary>
    public Task<ProgramRun> RunAsync(params string[] arguments) =>
        ProgramRun.StartAsync(File, arguments);

    private static NodeProgram Of(EtcdRelease release) => new($"etcd {release.Version}", release.Etcd);
}
