using Kv.Files;
using Kv.Files.Log;
using Kv.Peers;
using Kv.Peers.Inbound;
using Kv.Peers.Outbound;
using Kv.Replication;
using Kv.Server.Configuration;
using Kv.Server.Metrics;
using Kv.Server.Observers;
using Kv.Store;

namespace Kv.Server.Corruption;

/// <summary>Carries out the steps of <see cref="RepairProtocol"/> for a member whose files do not open.</summary>
internal sealed class StartupRepair(
    NodeConfiguration configuration,
    IDisk disk,
    PeerClient peers,
    StartProgress progress,
    TimeProvider time,
    NodeDiagnostics diagnostics)
{
    private const string Replace = "remove this member if it is still listed, and add it with an empty data directory";

    private static readonly TimeSpan BarrierTimeout = TimeSpan.FromSeconds(30);

    private readonly MemberFiles _files = configuration.Storage.Files;

    /// <summary>Opens the member. Each time that fails because a file is damaged, repairs it and tries again.
    /// </summary>
    /// <param name="countRepair">Returns the number of repairs shortly before this one.</param>
    /// <exception cref="MemberExitException">The member cannot repair itself.</exception>
    public async Task<T> OpenAsync<T>(Func<Task<T>> open, Func<int> countRepair, CancellationToken stop)
    {
        while (true)
        {
            try
            {
                return await open();
            }
            catch (Exception fault) when (DatabaseDamage.Behind(fault) is { } found)
            {
                await RepairAsync(found, countRepair(), stop);
            }
        }
    }

    private async Task RepairAsync(CorruptDataException found, int earlier, CancellationToken stop)
    {
        DatabaseDamage? mark = new MemberMarks(disk, _files).ReadDamage();
        DatabaseDamage damage = mark ?? DatabaseDamage.AtStart(found);
        using DatabaseRepair repair = DatabaseRepair.Begin(disk, _files, damage, new LogOptions())
            ?? throw (damage.Kind == DamageKind.Log
                ? new MemberExitException(ExitReason.EntriesLost, found.Message)
                : CannotRepair(ExitReason.EntriesLost, found, "it has no WAL", Remedy.ReplaceMember));
        string[] urls = configuration.Bootstrap.ForcesNewCluster ? [] : FindSources(repair);
        var attempt = new Attempt(found, damage.Kind, repair, urls, disk.FileExists(_files.PageFile));
        if (damage.IsAhead && !configuration.Bootstrap.ForcesNewCluster)
            throw Explain(RepairObstacle.AheadOfPeers, attempt);
        if (urls.Length > 0 && damage.Kind == DamageKind.Log)
            CorruptionLog.StartingLogRepair(diagnostics.Log, found.Cause);
        else if (urls.Length > 0 || mark is not null)
            CorruptionLog.StartingRepair(diagnostics.Log, damage.Finding, RepairProtocol.PauseAfter(earlier));
        var known = new RepairCase(damage.Kind, mark is not null, urls.Length, earlier, repair.IsOutvotedAgain);
        foreach (RepairStep step in RepairProtocol.AtStart(known))
        {
            stop.ThrowIfCancellationRequested();
            progress.Enter(step switch
            {
                RepairStep.Verify or RepairStep.Rewrite or RepairStep.KeepRestOfLog => StartPhase.Verifying,
                RepairStep.Reopen => StartPhase.Opening,
                _ => StartPhase.Waiting, // a fetch waits until its first bytes arrive
            });
            repair.Run(step);
            await FinishAsync(step, attempt, stop);
        }
    }

    private async Task FinishAsync(RepairStep step, Attempt attempt, CancellationToken stop)
    {
        switch (step)
        {
            case RepairStep.Verify verify:
                attempt.Condition = verify.Result;
                CorruptionLog.Verified(diagnostics.Log, verify.Result);
                break;
            case RepairStep.Barrier barrier:
                attempt.LastUrl = attempt.Urls[barrier.Source];
                await AskForBarrierAsync(barrier, attempt, stop);
                attempt.LacksQuorum = barrier is { Index: null, IsRefused: false };
                break;
            case RepairStep.Fetch fetch:
                attempt.LastUrl = attempt.Urls[fetch.Source];
                fetch.Result = await FetchAsync(attempt, stop);
                break;
            case RepairStep.MakeRoom { IsDone: true }:
                CorruptionLog.DeletedDamaged(diagnostics.Log, _files.DamagedPageFile);
                break;
            case RepairStep.Wait wait:
                if (wait.IsOverdue && attempt.LacksQuorum)
                    CorruptionLog.AwaitingQuorum(diagnostics.Log, attempt.AcceptCommand);
                else if (wait.IsOverdue && attempt.Condition != FileCondition.Unreadable)
                    CorruptionLog.StillWaiting(diagnostics.Log);
                await Task.Delay(wait.Time, time, stop);
                break;
            case RepairStep.Reopen { Source: RepairSource.InPlace }:
                CorruptionLog.Cleared(diagnostics.Log);
                break;
            case RepairStep.Reopen { Source: RepairSource.RestOfLog }:
                CorruptionLog.KeptRestOfLog(diagnostics.Log, attempt.Found.Cause);
                DataCheckMetrics.SetToNow(diagnostics.Metrics.DataChecks.Repaired, time);
                break;
            case RepairStep.Reopen { Source: var source }:
                string from = source == RepairSource.Peer ? attempt.LastUrl
                    : source == RepairSource.Disk ? "the disk" : "the page cache";
                CorruptionLog.Repaired(diagnostics.Log, from, attempt.HadFile ? attempt.Repair.SetAside : "");
                DataCheckMetrics.SetToNow(diagnostics.Metrics.DataChecks.Repaired, time);
                break;
            case RepairStep.Refuse refuse:
                throw Explain(refuse.Obstacle, attempt);
        }
    }

    // --initial-cluster may be years old, so it is used only if the stored member list lacks this member.
    private string[] FindSources(DatabaseRepair repair)
    {
        IReadOnlyList<ClusterMember> members = repair.ReadMembers();
        ulong? self = members.FirstOrDefault(member => configuration.Member.AdvertisePeerUrls
            .Any(url => member.PeerUrls.Contains(url.ToString())))?.Id;
        if (repair.Identity.NodeId == 0)
            repair.Identity = new LogMetadata(self ?? 0, ClusterId: 0);

        // A WAL that is another member's must stay as it is.
        if (repair.IsLogSuspect && (repair.Identity.NodeId == 0 || (self is { } id && id != repair.Identity.NodeId)))
            return [];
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

    private async Task AskForBarrierAsync(RepairStep.Barrier barrier, Attempt attempt, CancellationToken stop)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(BarrierTimeout);
        try
        {
            (LogMetadata self, string? refusal) = (attempt.Repair.Identity, "it is not a URL");
            if (PeerUrl.TryParse(attempt.LastUrl, out Uri? url))
            {
                // Only the WAL stores the cluster's ID. A peer grants a barrier only to a member that it lists.
                if (self.ClusterId == 0)
                    self = self with { ClusterId = (await peers.GetMembersAsync(url, limit.Token)).ClusterId };
                (barrier.Index, refusal) = await new PeerRepairClient(peers, self).AskForBarrierAsync(url, limit.Token);
            }

            barrier.IsRefused = refusal is not null;
            if (refusal is null)
                attempt.Repair.Identity = self;
            else
                attempt.Refusals[attempt.LastUrl] = refusal;
        }
        catch (Exception fault) when (fault is HttpRequestException or OperationCanceledException)
        {
            stop.ThrowIfCancellationRequested();
            CorruptionLog.FailedToFetch(diagnostics.Log, attempt.LastUrl, fault.Message);
        }
    }

    private async Task<FetchResult> FetchAsync(Attempt attempt, CancellationToken stop)
    {
        string? finding = null;
        try
        {
            await using IIncomingSnapshot file = new ReceivedPageFiles(disk, _files).Begin(index: 0);
            string? refusal = PeerUrl.TryParse(attempt.LastUrl, out Uri? url)
                ? await new PeerRepairClient(peers, attempt.Repair.Identity)
                    .FetchAsync(url, file, progress.OnFetched, stop)
                : "it is not a URL";
            if (refusal is not null)
            {
                attempt.Refusals[attempt.LastUrl] = refusal;
                return FetchResult.Refused;
            }

            progress.Enter(StartPhase.Verifying);
            await file.KeepAsync(path => attempt.Repair.TryReplace(path, out finding));
            if (finding is null)
                return FetchResult.Installed;
            finding = $"its database is of no use: {finding}";
        }
        catch (HttpRequestException fault)
        {
            finding = fault.Message;
        }
        catch (DiskFullException)
        {
            return FetchResult.NoRoom;
        }

        CorruptionLog.FailedToFetch(diagnostics.Log, attempt.LastUrl, finding);
        return FetchResult.Failed;
    }

    private MemberExitException Explain(RepairObstacle obstacle, Attempt attempt)
    {
        CorruptDataException found = attempt.Found;
        ExitReason reason = attempt.Kind == DamageKind.Outvoted ? ExitReason.Outvoted : ExitReason.DatabaseDamaged;
        return obstacle switch
        {
            RepairObstacle.EntriesLost => ExplainLoss(attempt),
            RepairObstacle.AheadOfPeers => new MemberExitException(
                ExitReason.EntriesLost,
                $"{found.Cause}. The member does not repair itself, because its database has entries that the "
                + $"cluster lacks. Keep a copy of {_files.Root}. If the leader has the right data, {Replace}. If this "
                + "member has it, stop the members that have the other data, and run "
                + $"'kv-node data accept {_files.Root}'"),
            RepairObstacle.OutvotedBefore => CannotRepair(
                reason, found, "it was outvoted before", $"move {attempt.Repair.SetAside} away, or {Replace}"),
            RepairObstacle.NoRoom => CannotRepair(
                ExitReason.NoRoomToRepair,
                found,
                "there is no space left for a second database file",
                $"expand the volume, or move {_files.PageFile} to another one"),
            RepairObstacle.Unreadable => CannotRepair(
                ExitReason.DiskError,
                found,
                "the disk does not read the file reliably, and no peer can send one",
                "check the disk and its free space, and start the member again"),
            _ when configuration.Bootstrap.ForcesNewCluster => CannotRepair(
                reason, found, "--force-new-cluster is set", $"use another member, or {AdviceForSole(attempt)}"),
            _ when attempt.Urls.Length == 0 => CannotRepair(reason, found, "it has no peer", AdviceForSole(attempt)),
            _ => CannotRepair(
                reason, found, $"no peer can send a database: {attempt.ListRefusals()}", Replace),
        };
    }

    private MemberExitException ExplainLoss(Attempt attempt)
    {
        CorruptDataException loss = attempt.Repair.Loss ?? attempt.Found;
        string too = attempt.Kind == DamageKind.Log ? "" : ". The database has failed a check too";
        string advice = attempt.Urls.Length > 0
            ? $"No peer can repair it: {attempt.ListRefusals()}; {Replace}. If the others have no quorum for that"
            : "If there is no better copy";
        return new MemberExitException(
            loss.Part == DamagedPart.Log ? ExitReason.EntriesLost : ExitReason.LogDamaged,
            $"{loss.Message}{too}. {advice}, 'kv-node data accept {_files.Root}' keeps what is left");
    }

    private static MemberExitException CannotRepair(
        ExitReason reason, CorruptDataException found, string why, string advice) => new(
        reason,
        $"{(found.Advice == Remedy.ReplaceMember ? found.Cause : found.Message)}. The member cannot repair "
        + $"itself, because {why}; {advice}");

    private string AdviceForSole(Attempt attempt) =>
        "restore it from the archive (kv-node archive restore) or from a snapshot (kv-node snapshot restore)"
        + (attempt.Condition == FileCondition.Damaged
            ? $". If you have neither, 'kv-node data accept {_files.Root}' takes the rows as they are, unless the "
                + "file's structure is broken"
            : "");

    /// <summary>One repair, with the details that its messages need.</summary>
    private sealed record Attempt(
        CorruptDataException Found, DamageKind Kind, DatabaseRepair Repair, string[] Urls, bool HadFile)
    {
        public Dictionary<string, string> Refusals { get; } = [];

        public bool LacksQuorum { get; set; }

        public string LastUrl { get; set; } = "";

        public FileCondition? Condition { get; set; }

        public string AcceptCommand =>
            Repair is { IsLogSuspect: false, Loss: null } ? "kv-node data accept --log-only" : "kv-node data accept";

        public string ListRefusals() => string.Join(", ", Refusals.Keys.Select(url => $"{url} ({Refusals[url]})"));
    }
}
