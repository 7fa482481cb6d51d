using System.CommandLine;
using System.IO.Compression;
using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Reports;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Commands;

/// <summary>The commands that only read, so that the rights of a viewer are enough for them.</summary>
internal static class ReadingCommands
{
    private const int ExitSeriousProblem = 2;

    private static readonly Option<string?> File = Invocation.Text("--output", "the file to write");

    private static readonly Argument<string?> Wanted = new("cluster")
    {
        Description = "the name of the KvCluster; needed only if the namespace has several",
        Arity = ArgumentArity.ZeroOrOne,
    };

    public static Subcommand[] All { get; } =
    [
        Subcommand.Of("status", "Shows the members, the backups, what is wrong and what to do", [Wanted], StatusAsync),
        Subcommand.Of("backups", "Lists the snapshots and the archive's window", [Invocation.Cluster], BackupsAsync),
        Subcommand.Of(
            "report", "Writes a zip file for a bug report, without data or Secrets",
            [Invocation.Cluster, File], ReportAsync),
    ];

    private static async Task<int> StatusAsync(Invocation run)
    {
        Kubectl kubectl = run.Kubectl;
        Task<JsonNode?> snapshots = kubectl.FindAsync(ClusterView.Snapshots);
        string name = run.Of(Wanted) ?? (await kubectl.GetAsync(ClusterView.Resource)).Items("items") switch
        {
            [var only] => only.Name(),
            [] => throw new PluginException("this namespace has no KvCluster. Choose another with --namespace"),
            var all => throw new PluginException(
                "this namespace has several KvClusters, so name one of " +
                string.Join(", ", all.Select(each => each.Name()))),
        };
        var status = new StatusScreen(run.Screen, await ClusterView.ReadAsync(kubectl, name), DateTimeOffset.UtcNow);

        // The pods are read after the status, because only newer information can show that the status is out of date.
        JsonNode? pods = await kubectl.FindAsync("pods", $"--selector={ClusterView.PodsOf(name)}");
        return status.Write(pods, await snapshots) ? 0 : ExitSeriousProblem;
    }

    private static async Task<int> BackupsAsync(Invocation run)
    {
        // The cluster may be missing, because KvSnapshots outlive their cluster.
        JsonNode list = await run.Kubectl.GetAsync(ClusterView.Snapshots);
        JsonNode? found = await run.Kubectl.FindAsync($"{ClusterView.Resource}/{run.Name}");
        var cluster = new ClusterView(found ?? JsonPaths.Nest("metadata.name", run.Name), run.Kubectl);
        JsonNode[] snapshots = cluster.SnapshotsIn(list);
        if (found is null && snapshots.Length == 0)
            throw new PluginException($"found neither a KvCluster {run.Name} nor snapshots of one");
        DateTimeOffset now = DateTimeOffset.UtcNow;
        new StatusScreen(run.Screen, cluster, now).WriteBackups(list);
        foreach (Problem missing in OldKeys.Find(cluster))
            run.Screen.Line($"{missing.Message} {missing.Advice}", Tone.Warning);
        if (snapshots.Length == 0)
            return 0;
        run.Screen.Line();
        run.Screen.Table(
            ["SNAPSHOT", "PHASE", "AGE", "REVISION", "SIZE", "LOCATION OR MESSAGE"],
            snapshots.Select(each => (
                new[]
                {
                    each.Name(),
                    each.Text(SnapshotField.Phase) + (OldKeys.AreAllMissing(cluster, each) ? ",NoKey" : ""),
                    Screen.Age(now - (each.Time(SnapshotField.CompletedAt) ?? each.Time("metadata.creationTimestamp"))),
                    each.Text(SnapshotField.Revision), Screen.Bytes(each.Number(SnapshotField.Size)),
                    each.Text(ClusterView.IsGood(each) ? SnapshotField.Location : SnapshotField.Message),
                },
                each.Text(SnapshotField.Phase) == SnapshotPhases.Failed ? Tone.Bad : Tone.Plain)));
        return 0;
    }

    private static async Task<int> ReportAsync(Invocation run)
    {
        ClusterView cluster = await ClusterView.ReadAsync(run.Kubectl, run.Name);
        string path = run.Of(File) ?? $"{run.Name}-report-{DateTime.UtcNow:yyyyMMdd-HHmmss}.zip";
        await using var file = new FileStream(path, FileMode.CreateNew);
        await using var archive = new ZipArchive(file, ZipArchiveMode.Create);
        foreach (string missing in await new Report(run.Kubectl, cluster, archive, run.Screen).WriteAsync())
            run.Screen.Line($"Left out {missing}", Tone.Warning);
        run.Screen.Line($"Wrote {path}. It has names and addresses, but no keys, values or Secrets.", Tone.Good);
        return 0;
    }
}
