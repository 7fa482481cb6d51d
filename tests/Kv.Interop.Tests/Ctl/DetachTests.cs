using System.Collections.Concurrent;
using System.Text.Json;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Files;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kv.Testing;

namespace Kv.Interop.Tests.Ctl;

/// <summary>Starts servers on directories after <c>data detach</c>.</summary>
public sealed class DetachTests
{
    private const int PutsBeforeKill = 400;
    private const int PutsMax = 100_000;

    [Fact]
    public async Task The_latest_of_three_killed_members_has_every_acknowledged_write()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            [NodeProgram.Ours, NodeProgram.Etcd35, NodeProgram.Ours], "--snapshot-count=150");
        NodeProcess[] nodes = [.. cluster.Nodes.Values];
        var acknowledged = new ConcurrentQueue<string>();
        var busy = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task[] writers = [.. Enumerable.Range(0, 9).Select(id => WriteAsync(nodes[id % 3], id, acknowledged, busy))];
        await busy.Task.WaitAsync(ProgramRun.TimeMax, TestContext.Current.CancellationToken);
        await Task.WhenAll(nodes.Select(node => node.KillAsync()));
        await Task.WhenAll(writers);

        (long, long)[] lasts = await Task.WhenAll(nodes.Select(node => LastEntryAsync(node.Settings.DataDirectory)));
        string latest = nodes[Array.IndexOf(lasts, lasts.Max())].Settings.DataDirectory;
        var settings = new NodeSettings(latest) { Name = "copy" };
        (await DetachAsync(settings)).MustSucceed();

        await using (NodeProcess etcd = await NodeProcess.StartAsync(NodeProgram.Etcd35, settings))
        {
            await MustServeAsync(etcd, acknowledged);
            await etcd.StopAsync();
            Assert.All(nodes, node => Assert.DoesNotContain(node.Settings.PeerAddress, etcd.Output));
        }

        await using TestCluster copy = await TestCluster.ResumeAsync(NodeProgram.Ours, [settings]);
        await copy.JoinAsync("second", NodeProgram.Ours);
        await MustServeAsync(copy.Nodes["second"], acknowledged);
        await copy.KillAsync("copy");
        Assert.Contains("nothing was detached", (await DetachAsync(settings)).Errors);
        await copy.RestartAsync("copy");
        Assert.Equal(["copy", "second"], await copy.MemberNamesAsync());
        await copy.MustAgreeAsync();
    }

    /// <summary>The database of the killed etcd is behind its WAL.</summary>
    [Theory]
    [InlineData("3.4.23", "killed", true)]
    [InlineData("3.5.30", "killed", false)]
    [InlineData("3.7.1", "auth", true)]
    public async Task Only_the_members_change(string version, string variant, bool isOurs)
    {
        using JsonDocument json = Fixture.Json($"{version}-expected");
        var recorded = new RecordedState(
            json.RootElement.GetProperty("variants").GetProperty(variant).GetProperty("after_restart"));
        using var directory = new RecordedDirectory($"{version}-{variant}");
        var settings = new NodeSettings(directory.Path) { Name = "copy" };

        (await DetachAsync(settings)).MustSucceed();

        await using NodeProcess node =
            await NodeProcess.StartAsync(isOurs ? NodeProgram.Ours : NodeProgram.Etcd35, settings);
        using var client = new ApiClient(node.Url);
        await RecordedDirectory.LogInAsync(client, "root", "rootpw");
        NodeStateDump dump = await NodeStateDump.TakeAsync(client, recorded.Hashes, recorded.Dumps);
        Assert.Equal(
            recorded.Picture().Lines.Where(line => !IsMember(line)).Order(StringComparer.Ordinal),
            dump.Lines.Where(line => !IsMember(line)).Order(StringComparer.Ordinal));
        Assert.Contains(settings.PeerUrl, Assert.Single(dump.Lines, IsMember));

        static bool IsMember(string line) => line.StartsWith("member ", StringComparison.Ordinal);
    }

    private static async Task WriteAsync(
        NodeProcess node, int writer, ConcurrentQueue<string> acknowledged, TaskCompletionSource busy)
    {
        using var client = new ApiClient(node.Url);
        for (int put = 0; put < PutsMax; put++)
        {
            string key = $"key/{writer}/{put}";
            var request = new PutRequest { Key = ByteString.CopyFromUtf8(key) };
            if (await Record.ExceptionAsync(() => client.CallAsync<PutResponse>("KV/Put", request)) is null)
                acknowledged.Enqueue(key);
            else if (busy.Task.IsCompleted)
                return;
            if (acknowledged.Count >= PutsBeforeKill)
                busy.TrySetResult();
        }
    }

    private static async Task MustServeAsync(NodeProcess node, IEnumerable<string> keys)
    {
        string found = await CtlRun.AskAsync(node.Endpoint, "get key/ --prefix --keys-only");
        Assert.Empty(keys.Except(found.Split('\n')));
        Assert.Equal("OK\n", await CtlRun.AskAsync(node.Endpoint, "put after 1"));
    }

    private static async Task<(long Term, long Index)> LastEntryAsync(string directory)
    {
        ProgramRun run = await NodeProgram.Ours.RunAsync("data", "inspect", $"--data-dir={directory}");
        using var report = JsonDocument.Parse(run.MustSucceed().Output);
        Assert.Equal(3, report.RootElement.GetProperty("voters").GetInt32());
        return (report.RootElement.GetProperty("term").GetInt64(), report.RootElement.GetProperty("index").GetInt64());
    }

    private static Task<ProgramRun> DetachAsync(NodeSettings settings) => NodeProgram.Ours.RunAsync(
        "data", "detach", $"--data-dir={settings.DataDirectory}", $"--name={settings.Name}",
        $"--initial-advertise-peer-urls={settings.PeerUrl}", $"--initial-cluster-token={settings.Token}");
}
