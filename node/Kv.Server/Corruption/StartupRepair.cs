using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Peers;
using Kv.Peers.Inbound;
using Kv.Peers.Outbound;
using Kv.Replication;
using Kv.Server.Configuration;
using Kv.Server.Metrics;
using Kv.Server.Observers;
using Kv.Store;

namespace Kv.Server.Corruption;

/// <summary>Replaces the damaged database of a member at startup. It asks the peers in turn for a copy, and retries
/// until one sends it or all have refused permanently. <see cref="DifferenceResolver"/> describes the whole protocol.
/// </summary>
internal sealed class StartupRepair(
    NodeConfiguration configuration, IDisk disk, PeerClient peers, TimeProvider time, NodeDiagnostics diagnostics)
{
    // After this many repairs in a row, each further one starts after a pause that doubles, so that a bad disk does not
    // keep the peers busy.
    private const int PromptRepairs = 3;

    private const string Replace = "remove this member if it is still listed, and add it with an empty data directory";

    private static readonly TimeSpan FirstRetry = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RetryMax = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan PauseMax = TimeSpan.FromMinutes(5);

    private readonly MemberFiles _files = configuration.Storage.Files;

    /// <summary>Opens the member. Each time that fails because the database is damaged, repairs it and tries again.
    /// </summary>
    /// <param name="countRepair">Returns the number of repairs shortly before this one.</param>
    /// <exception cref="CorruptDataException">The member cannot repair itself. The message tells the administrator what
    /// to do.</exception>
    public async Task<T> OpenAsync<T>(Func<Task<T>> open, Func<int> countRepair, CancellationToken stop)
    {
        while (true)
        {
            try
            {
                return await open();
            }
            catch (CorruptDataException found) when (_files.IsInDatabase(found))
            {
                await RepairAsync(found, countRepair(), stop);
            }
        }
    }

    private async Task RepairAsync(CorruptDataException found, int earlier, CancellationToken stop)
    {
        DatabaseDamage damage = new MemberMarks(disk, _files).ReadDamage() ?? DatabaseDamage.Of(found);
        bool hasFile = disk.FileExists(_files.PageFile);
        using DatabaseRepair repair = DatabaseRepair.Begin(disk, _files, damage, new LogOptions())
            ?? throw CannotRepair(found, "it has no WAL", Remedy.ReplaceMember);
        if (configuration.Bootstrap.ForcesNewCluster)
            throw CannotRepair(found, "--force-new-cluster is set", $"use another member, or {AdviceForSole(found)}");
        if (repair.IsOutvotedAgain)
            throw CannotRepair(found, "it was outvoted before", $"move {repair.SetAside} away, or {Replace}");

        string[] urls = FindSources(repair);
        if (urls.Length > 0 || damage.MayBeCached)
        {
            TimeSpan pause = earlier < PromptRepairs ? TimeSpan.Zero : Doubled(earlier - PromptRepairs, PauseMax);
            CorruptionLog.StartingRepair(diagnostics.Log, damage.Finding, pause);
            await Task.Delay(pause, time, stop);
        }

        string source = repair.TryRewrite(isFromCache: true)
            ? "the page cache"
            : await FetchAsync(repair, urls, found, stop);
        CorruptionLog.Repaired(diagnostics.Log, source, hasFile ? repair.SetAside : "");
        DataCheckMetrics.SetToNow(diagnostics.Metrics.DataChecks.Repaired, time);
    }

    private static TimeSpan Doubled(int times, TimeSpan most) =>
        TimeSpan.FromSeconds(Math.Min(Math.Pow(2, times), most.TotalSeconds));

    // --initial-cluster may be years old, so it is used only if the stored member list lacks this member.
    private string[] FindSources(DatabaseRepair repair)
    {
        IReadOnlyList<ClusterMember> members = repair.ReadMembers();
        IEnumerable<string> flagged = members.Any(member => member.Id == repair.Identity.NodeId)
            ? []
            : configuration.Bootstrap.Members.Where(member => member.Name != configuration.Member.Name)
                .SelectMany(member => member.PeerUrls).Select(url => url.ToString());
        return
        [
            .. members.Where(member => repair.MayCopyFrom(member.Id)).OrderBy(member => member.IsLearner)
                .SelectMany(member => member.PeerUrls).Concat(flagged).Distinct(),
        ];
    }

    private async Task<string> FetchAsync(
        DatabaseRepair repair, string[] urls, CorruptDataException found, CancellationToken stop)
    {
        var client = new PeerRepairClient(peers, repair.Identity);
        var received = new ReceivedPageFiles(disk, _files);
        var refusals = new Dictionary<string, string>();
        for (TimeSpan retry = FirstRetry; ; retry = retry * 2 < RetryMax ? retry * 2 : RetryMax)
        {
            foreach (string url in urls.Where(url => !refusals.ContainsKey(url)))
            {
                try
                {
                    if (await FetchAsync(client, received, repair, url, stop) is not { } refusal)
                        return url;
                    refusals[url] = refusal;
                }
                catch (HttpRequestException fault)
                {
                    CorruptionLog.FailedToFetch(diagnostics.Log, url, fault.Message);
                }
                catch (DiskFullException full)
                {
                    MakeRoom(full);
                }
            }

            if (refusals.Count == urls.Length)
            {
                if (repair.TryRewrite(isFromCache: false))
                    return "the disk";
                string answers = string.Join(", ", refusals.Select(each => $"{each.Key} ({each.Value})"));
                throw urls.Length == 0
                    ? CannotRepair(found, "it has no peer", AdviceForSole(found))
                    : CannotRepair(found, $"no peer can send a database: {answers}", Replace);
            }

            if (retry == RetryMax)
                CorruptionLog.StillWaiting(diagnostics.Log);
            await Task.Delay(retry, time, stop);
        }
    }

    // Returns null if the file is in place, or why this peer will never send one.
    private static async Task<string?> FetchAsync(
        PeerRepairClient client, ReceivedPageFiles received, DatabaseRepair repair, string text, CancellationToken stop)
    {
        if (!PeerUrl.TryParse(text, out Uri? url))
            return "it is not a URL";
        await using IIncomingSnapshot file = received.Begin(index: 0);
        if (await client.FetchAsync(url, file, stop) is { } refusal)
            return refusal;
        string? finding = null;
        await file.KeepAsync(path => repair.TryReplace(path, out finding));
        return finding is null ? null : throw new HttpRequestException($"its database is of no use: {finding}");
    }

    private static CorruptDataException CannotRepair(CorruptDataException found, string why, string advice) => new(
        found.Place,
        $"{found.Finding.Replace($"; {Remedy.ReplaceMember}", "", StringComparison.Ordinal)}. The member cannot repair "
        + $"itself, because {why}; {advice}");

    // Frees disk space by deleting the file that an earlier repair set aside. That file failed its checks, and a
    // verified copy replaced it.
    private void MakeRoom(DiskFullException full)
    {
        if (!disk.FileExists(_files.DamagedPageFile) || !disk.FileExists(_files.PageFile))
            throw new IOException($"{full.Message}; the repair needs room for a second database file", full);
        disk.DeleteFile(_files.DamagedPageFile);
        CorruptionLog.DeletedDamaged(diagnostics.Log, _files.DamagedPageFile);
    }

    private string AdviceForSole(CorruptDataException found) =>
        "restore it from the archive (kv-node archive restore) or from a snapshot (kv-node snapshot restore)"
        + (found.Finding.Contains(PageFile.WrongRows, StringComparison.Ordinal)
            ? $". If you have neither, 'kv-node data accept {_files.Root}' takes the rows as they are"
            : "");
}
