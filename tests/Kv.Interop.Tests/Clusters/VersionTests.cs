using Etcdserverpb;
using Kv.Files;
using Kv.Files.Log;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kv.Testing;

namespace Kv.Interop.Tests.Clusters;

/// <summary>Tests which server versions may run with which cluster version.</summary>
public sealed class VersionTests
{
    private const string TooOld = "invalid downgrade; server version is lower than determined cluster version";

    private static readonly TimeSpan RaiseMax = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task A_member_stops_on_data_of_a_cluster_of_a_later_version()
    {
        using var folder = new TempDirectory();
        NodeSettings now = new(folder["m1"]);
        NodeSettings old = now with { Extra = ["--announced-version", "3.4.30"] };

        // A new cluster gets the server's version, and a newer server raises it.
        await using (NodeProcess first = await NodeProcess.StartAsync(NodeProgram.Ours, old))
            Assert.True(await first.WaitForOutputAsync("\"cluster-version\":\"3.4\"", RaiseMax), first.Output);
        await using (NodeProcess second = await NodeProcess.StartAsync(NodeProgram.Ours, now))
            Assert.True(await second.WaitForOutputAsync("\"cluster-version\":\"3.5\"", RaiseMax), second.Output);

        await using NodeProcess third = await NodeProcess.StartToFailAsync(NodeProgram.Ours, old);
        Assert.Equal(1, third.ExitCode);
        Assert.Contains(TooOld, third.Output, StringComparison.Ordinal);
        Assert.Contains("\"level\":\"fatal\"", third.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_raised_version_is_stored_and_a_downgrade_records_a_snapshot()
    {
        using var folder = new TempDirectory();
        NodeSettings settings = new(folder["m1"]);
        await using (NodeProcess first = await NodeProcess.StartAsync(NodeProgram.Ours, settings))
            Assert.True(await first.WaitForOutputAsync("\"cluster-version\":\"3.5\"", RaiseMax), first.Output);
        await using NodeProcess node = await NodeProcess.StartAsync(
            NodeProgram.Ours, settings with { Extra = ["--max-cluster-version=3.7"] });
        using var client = new ApiClient(node.Url);
        Assert.True(await node.WaitForOutputAsync("\"cluster-version\":\"3.7\"", RaiseMax), node.Output);
        Assert.Equal("3.7.0", await StorageVersionAsync());

        await client.CallAsync<DowngradeResponse>(
            "Maintenance/Downgrade",
            new DowngradeRequest { Action = DowngradeRequest.Types.DowngradeAction.Enable, Version = "3.6" });
        Assert.True(await node.WaitForOutputAsync("saved snapshot to disk", RaiseMax), node.Output);
        Assert.Equal("3.6.0", await StorageVersionAsync());
        await node.StopAsync();

        // etcd 3.6 reads the entries after the newest snapshot, and stops at one that sets version 3.7.
        string log = folder["m1/member/wal"];
        LogSnapshot newest = LogReader.Summarize(new RealDisk(), log).Snapshots[^1];
        Assert.DoesNotContain(
            LogReader.Read(new RealDisk(), log, newest).Entries, entry => entry.Data.Span.IndexOf("3.7.0"u8) >= 0);

        async Task<string> StorageVersionAsync() =>
            (await client.CallAsync<StatusResponse>("Maintenance/Status", new StatusRequest())).StorageVersion;
    }

    [Fact]
    public async Task A_member_does_not_join_a_cluster_of_a_later_version()
    {
        using var folder = new TempDirectory();
        string[] old = ["--announced-version", "3.4.30"];
        await using NodeProcess etcd = await NodeProcess.StartAsync(
            NodeProgram.Etcd35, new NodeSettings(folder["m1"]) { Name = "m1" });
        NodeSettings joining = new(folder["m2"]) { Name = "m2", IsJoining = true, Extra = old };
        ProgramRun added = await ProgramRun.StartAsync(
            EtcdRelease.V35.Etcdctl,
            ["--endpoints", etcd.Endpoint, "member", "add", "m2", "--peer-urls", "http://" + joining.PeerAddress]);
        added.MustSucceed();

        string members = $"m1=http://{etcd.Settings.PeerAddress},m2=http://{joining.PeerAddress}";
        await using NodeProcess refused = await NodeProcess.StartToFailAsync(
            NodeProgram.Ours, joining with { InitialCluster = members });
        Assert.Equal(1, refused.ExitCode);
        Assert.Contains("incompatible with current running cluster", refused.Output, StringComparison.Ordinal);
    }
}
