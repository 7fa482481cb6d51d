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

/// <summary>The commands that list the backups and write a report. The rights of a viewer are enough.</summary>
internal static class ReadingCommands
{
    private static readonly Option<string?> File = Invocation.Text("--output", "the file to write");

    public static Subcommand[] All { get; } =
    [
        Subcommand.Of(
            "backups", "Lists the snapshots and the archive's window",
            [Invocation.Cluster, Invocation.Output], BackupsAsync),
        Subcommand.Of(
            "report", "Writes a zip file for a bug report, without data or Secrets",
            [Invocation.Cluster, File], ReportAsync),
    ];

    private static async Task<int> BackupsAsync(Invocation run)
    {
        // The cluster may be missing, because KvSnapshots outlive their cluster.
        JsonNode? found = await run.Kubectl.FindAsync($"{ClusterView.Resource}/{run.Name}");
        var cluster = new ClusterView(found ?? JsonPaths.Nest("metadata.name", run.Name), run.Kubectl);
        SnapshotList snapshots = await SnapshotList.ReadAsync(run.Kubectl, cluster);
        if (found is null && snapshots.All.Length == 0)
            throw new PluginException($"found neither a KvCluster {run.Name} nor snapshots of one");
        if (run.WantsData)
            run.WriteData(StatusFacts.Of(snapshots));
        else
            ShowBackups(run.Screen, snapshots, DateTimeOffset.UtcNow);
        return 0;
    }

    private static void ShowBackups(Screen screen, SnapshotList snapshots, DateTimeOffset now)
    {
        new StatusScreen(screen, snapshots.Cluster, now).WriteBackups(snapshots.Json);
        foreach (Problem missing in OldKeys.Find(snapshots.Cluster))
            screen.Line($"{missing.Message} {missing.Advice}", Tone.Warning);
        if (snapshots.All.Length == 0)
            return;
        screen.Line();
        screen.Table(
            ["SNAPSHOT", "PHASE", "AGE", "REVISION", "SIZE", "LOCATION OR MESSAGE"], snapshots.All.Select(RowOf));
        if (!snapshots.All.All(snapshots.HasObject))
        {
            screen.Line(
                "NoObject: the KvSnapshot was deleted, but retention keeps the file. To restore such a snapshot, " +
                "first get its object back by turning spec.snapshots.importExisting on.");
        }

        (string[] Cells, Tone Tone) RowOf(JsonNode snapshot)
        {
            string phase = snapshot.Text(SnapshotField.Phase);
            string remarks = (snapshots.HasObject(snapshot) ? "" : ",NoObject") +
                (OldKeys.AreAllMissing(snapshots.Cluster, snapshot) ? ",NoKey" : "");
            string[] cells =
            [
                snapshot.Name(), phase + remarks, Screen.Age(now - ClusterView.TimeOf(snapshot)),
                snapshot.Text(SnapshotField.Revision), Screen.Bytes(snapshot.Number(SnapshotField.Size)),
                snapshot.Text(ClusterView.IsGood(snapshot) ? SnapshotField.Location : SnapshotField.Message),
            ];
            return (cells, phase == SnapshotPhases.Failed ? Tone.Bad : Tone.Plain);
        }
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
