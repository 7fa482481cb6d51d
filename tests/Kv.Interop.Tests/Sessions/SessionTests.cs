using System.Runtime.CompilerServices;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Sessions;

/// <summary>Runs the same etcdctl session against etcd and kv-node, and expects identical output. Both use the same
/// addresses in turn, so they must choose the same IDs.</summary>
public sealed class SessionTests
{
    private static readonly IReadOnlyList<SessionStep> Script =
        SessionScript.Parse(File.ReadAllLines(Path.Combine(Folder(), "scripts/session.txt")));

    public static TheoryData<EtcdRelease> Clients => [EtcdRelease.V34, EtcdRelease.V35];

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task A_session_with_kv_node_matches_one_with_etcd(EtcdRelease client)
    {
        await CompareAsync(client, NodeProgram.Etcd35, NodeProgram.Ours);
    }

    [Fact]
    [OutsideGate(OutsideGateAttribute.TestsTheHarness)]
    public async Task A_session_with_etcd_is_deterministic()
    {
        await CompareAsync(EtcdRelease.V35, NodeProgram.Etcd35, NodeProgram.Etcd35);
    }

    [Fact]
    public void The_session_has_at_least_150_commands()
    {
        Assert.True(Script.Count(step => step is SessionStep.Run or SessionStep.Start) >= 150);
    }

    private static async Task CompareAsync(EtcdRelease client, NodeProgram judge, NodeProgram judged)
    {
        using var folder = new TempDirectory();
        var settings = new NodeSettings(folder["first"]);
        IReadOnlyList<string> expected = await PlayAsync(client, judge, settings);
        NodeSettings same = settings with { DataDirectory = folder["second"] };
        IReadOnlyList<string> actual = await PlayAsync(client, judged, same);
        Keep($"{client}-{judge}", expected);
        Keep($"{client}-{judged}", actual);
        SessionDifference.MustBeEmpty(judge.Name, expected, judged.Name, actual);
    }

    private static async Task<IReadOnlyList<string>> PlayAsync(
        EtcdRelease client,
        NodeProgram program,
        NodeSettings settings)
    {
        using var folder = new TempDirectory();
        await using NodeProcess node = await NodeProcess.StartAsync(program, settings);
        using var player = new SessionPlayer(client.Etcdctl, node.Endpoint, folder.Path);
        return await player.PlayAsync(Script);
    }

    // Saves the transcript next to the test binaries for manual inspection.
    private static void Keep(string name, IReadOnlyList<string> blocks)
    {
        string folder = Directory.CreateDirectory(Path.Combine(AppContext.BaseDirectory, "played")).FullName;
        File.WriteAllLines(Path.Combine(folder, $"{name.Replace(' ', '-')}.txt"), blocks);
    }

    private static string Folder([CallerFilePath] string path = "") => Path.GetDirectoryName(path)!;
}
