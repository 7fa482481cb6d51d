using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.CompilerServices;
using Etcdserverpb;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Sessions;

/// <summary>Runs the same etcdctl session against three etcd members and three kv-node members, and expects identical
/// output. Both clusters use the same addresses in turn, so they must choose the same IDs.</summary>
public sealed class ClusterSessionTests
{
    private const int QuotaBytes = 1024 * 1024;

    private static readonly IReadOnlyList<SessionStep> Script = Read("cluster");

    // A member can be added only after the peer connections have been up for 5 s.
    private static readonly TimeSpan AgeMin = TimeSpan.FromSeconds(6);

    [Fact]
    public Task A_session_with_three_kv_nodes_matches_three_etcds() => CompareAsync("cluster", Script, AgeMin);

    [Fact]
    public Task Alarm_and_snapshot_output_matches_three_etcds() =>
        CompareAsync("space", Read("space"), TimeSpan.Zero, "--quota-backend-bytes", $"{QuotaBytes}");

    [Fact]
    public void The_session_has_at_least_60_commands() =>
        Assert.InRange(Script.Count(step => step is SessionStep.Run or SessionStep.Start), 60, 500);

    private static IReadOnlyList<SessionStep> Read(string script) =>
        SessionScript.Parse(File.ReadAllLines(Path.Combine(Folder(), $"scripts/{script}.txt")));

    private static async Task CompareAsync(
        string name, IReadOnlyList<SessionStep> script, TimeSpan ageMin, params string[] flags)
    {
        var addresses = new ConcurrentDictionary<string, NodeSettings>();
        IReadOnlyList<string> expected = await PlayAsync(NodeProgram.Etcd35);
        IReadOnlyList<string> actual = await PlayAsync(NodeProgram.Ours);
        SessionDifference.MustBeEmpty(NodeProgram.Etcd35.Name, expected, NodeProgram.Ours.Name, actual);

        async Task<IReadOnlyList<string>> PlayAsync(NodeProgram program)
        {
            long start = Stopwatch.GetTimestamp();
            await using TestCluster cluster = await TestCluster.StartAsync([program, program, program], settings =>
                addresses.GetOrAdd(settings.Name, settings) with
                {
                    DataDirectory = settings.DataDirectory,
                    Extra = flags,
                });
            await cluster.LeadAsync("m1");
            if (ageMin - Stopwatch.GetElapsedTime(start) is { Ticks: > 0 } rest)
                await Task.Delay(rest, TestContext.Current.CancellationToken);
            IReadOnlyList<string> played = await SayAsync(cluster, script);
            Keep($"{name}-{program.Name}", played);
            return played;
        }
    }

    private static async Task<IReadOnlyList<string>> SayAsync(TestCluster cluster, IReadOnlyList<SessionStep> script)
    {
        using var folder = new TempDirectory();
        Dictionary<string, string> names = new() { ["MIB"] = new string('x', QuotaBytes) };
        foreach (NodeProcess node in cluster.Nodes.Values)
        {
            StatusResponse status = await cluster.StatusAsync(node.Settings.Name);
            names.Add("E" + node.Settings.Name[1..], node.Endpoint);
            string id = status.Header.MemberId.ToString("x", CultureInfo.InvariantCulture);
            names.Add("M" + node.Settings.Name[1..], id);
        }

        using var player = new SessionPlayer(EtcdRelease.V35.Etcdctl, names["E1"], folder.Path, names);
        return await player.PlayAsync(script);
    }

    // Saves the transcript next to the test binaries for manual inspection.
    private static void Keep(string name, IReadOnlyList<string> blocks)
    {
        string folder = Directory.CreateDirectory(Path.Combine(AppContext.BaseDirectory, "played")).FullName;
        File.WriteAllLines(Path.Combine(folder, $"{name.Replace(' ', '-')}.txt"), blocks);
    }

    private static string Folder([CallerFilePath] string path = "") => Path.GetDirectoryName(path)!;
}
