using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.EarlierReleases;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Clusters;

/// <summary>Shows a cluster's state, members and backups.</summary>
internal sealed class StatusScreen(Screen screen, ClusterView cluster, DateTimeOffset now)
{
    private bool IsDown => cluster.Says(ConditionTypes.Available, "False");

    private string SourceTitle => $"{cluster.SourceNamespace}/{cluster.SourceName}";

    /// <summary>How far a standby is behind its source, at most. The status renews this only once or twice a minute.
    /// </summary>
    private TimeSpan? Lag => now - cluster.Status.Time(StatusField.StandbyAsOf);

    /// <summary>A few words on how well a standby follows its source.</summary>
    private string Following => cluster.FollowingReason switch
    {
        "" or Reasons.Starting => "starting",
        Reasons.CatchingUp => "catching up",
        _ when cluster.HasStoppedFollowing => "not following",
        _ => Lag is null ? "following" : $"at most {Screen.Age(Lag)} behind",
    };

    /// <summary>Writes the whole output of <c>kubectl kv status</c>.</summary>
    /// <param name="pods">The list of the members' pods. It is null if the user may not list pods.</param>
    /// <param name="snapshots">The list of KvSnapshots. It is null if the user may not list them.</param>
    /// <returns>False if the cluster has a serious problem. Warnings do not count.</returns>
    public bool Write(JsonNode? pods, JsonNode? snapshots)
    {
        var present = new MemberPods(cluster, pods);
        IReadOnlyList<Problem> problems = Diagnosis.Of(cluster, present, now);
        bool isWell = !problems.Any(each => each.IsSerious);
        var earlierLife = EarlierLife.Of(cluster);
        WriteHeadline(present, problems, beganEmpty: earlierLife is not null);
        WriteProblems(problems.Where(each => each.IsSerious));
        if (earlierLife is not null)
            WriteProblems([earlierLife.ToWarning(snapshots)]);
        screen.Line();
        if (!cluster.IsStandby)
        {
            WriteMembers(present);
            screen.Line();
        }

        WriteFacts();
        WriteBackups(snapshots);

        // During an outage, the list of missing production settings would only push the advice off the screen.
        if (!IsDown || cluster.IsStandby)
            WriteProductionGaps();
        WriteRotation();
        WriteProblems(problems.Where(each => !each.IsSerious));
        return isWell;
    }

    /// <summary>Writes the first lines, which must not promise more than the problems below them allow.</summary>
    private void WriteHeadline(MemberPods pods, IReadOnlyList<Problem> problems, bool beganEmpty)
    {
        bool isWell = !problems.Any(each => each.IsSerious);
        bool isOutdated = problems.Any(Diagnosis.ShowsOutdatedStatus);
        string state = DescribeState(pods, isOutdated);
        string remark = beganEmpty ? ", but without the data of an earlier cluster" : "";
        Tone toneIfWell = beganEmpty || Diagnosis.HasBackupWarning(cluster) ? Tone.Warning : Tone.Good;
        screen.Line($"{cluster.Namespace}/{cluster.Name}: {state}{remark}", isWell ? toneIfWell : Tone.Bad);

        // The status message of a ready cluster says that the cluster is healthy. That message is left out if the
        // status is outdated, if the data may be missing, or if the plugin has found a fault that the operator does not
        // list.
        bool isOldSource = cluster is { IsAsleep: true, IsReplaced: true };
        string doing = isOldSource ? cluster.HibernationNotice : cluster.Status.Text(StatusField.Message);
        if (cluster.HasStoppedFollowing)
            doing = PromotableText.RemoveFrom(doing);
        bool isContradicted = isOutdated || (cluster.Says(ConditionTypes.Ready) && (!isWell || beganEmpty));
        if (!isContradicted && problems.All(each => each.Message != doing))
            screen.Line(doing);
        if (isWell && Diagnosis.HasBackupWarning(cluster) && problems.Count > 0)
            screen.Line("Do not rely on its backups before you have read the warnings below.", Tone.Warning);
    }

    private string DescribeState(MemberPods pods, bool isOutdated)
    {
        string phase = isOutdated ? "Unknown" : cluster.Status.At(StatusField.Phase)?.Text() ?? "Unknown";
        if (cluster.IsStandby)
            return $"{(phase == ClusterPhases.Standby ? phase : $"{phase}, a standby")} of {SourceTitle}, {Following}";
        long members = Math.Max(cluster.Spec.Number(SpecField.Replicas) ?? 0, cluster.Members.Length);
        return $"{phase}, {pods.ReadyCount} of {members} ready";
    }

    public void WriteMembers(JsonNode? pods) => WriteMembers(new MemberPods(cluster, pods));

    private void WriteMembers(MemberPods pods) => screen.Table(
        ["MEMBER", "ROLE", "HEALTH", IsDown ? "INDEX" : "LAG", "SIZE", "POD", "NODE", "ZONE"],
        cluster.Members.Select(member => RowOf(member, pods)));

    private (string[] Cells, Tone Tone) RowOf(JsonNode member, MemberPods pods)
    {
        string health = HealthOf(member, pods);
        bool isAsExpected = health is "ok" or "asleep" or "joining" or "leaving";
        string[] cells =
        [
            member.Text(MemberField.Name), member.Text(MemberField.Role), health, ProgressOf(member),
            Screen.Bytes(member.Number(MemberField.DbSize)), pods.StateOf(member),
            member.Text(MemberField.Node), member.Text(MemberField.Zone),
        ];
        return (cells, isAsExpected ? Tone.Plain : Tone.Bad);
    }

    /// <summary>Describes how far a member lags behind the leader. While the cluster is unavailable, the result is the
    /// member's Raft index instead, which shows which member has the most data.</summary>
    private string ProgressOf(JsonNode member)
    {
        if (IsDown)
            return Screen.Count(member.Number(MemberField.RaftIndex));
        if (member.Number(MemberField.Lag) is { } lag)
            return Screen.Count(lag);
        return member.IsTrue(MemberField.Healthy) ? "none" : "-";
    }

    public void WriteBackups(JsonNode? snapshots)
    {
        JsonNode? last = Array.Find(cluster.SnapshotsIn(snapshots), ClusterView.IsGood);
        if (cluster.IsStandby && last is null)
        {
            screen.Fact("Backups", "none of its own until it is promoted");
            WriteOldVolumes();
            return;
        }

        string next = cluster.Status.Time(StatusField.SnapshotsNextRun) is { } due
            ? $"; next in {Screen.Age(due - now)}"
            : "";
        screen.Fact("Snapshot", (snapshots, last) switch
        {
            (null, _) => "unknown, because the KvSnapshots cannot be read",
            (_, null) => $"none{next}",
            _ => $"{last.Name()}, {Screen.Age(now - last.Time(SnapshotField.CompletedAt))} ago, revision " +
                $"{last.Text(SnapshotField.Revision)}{next}",
        });
        JsonNode? archive = cluster.Status.At(StatusField.Archive);
        if (archive.At(TimelineField.Until) is not null)
            screen.Fact("Restorable", WindowOf(archive));
        else if (cluster.IsStandby)
            screen.Fact("Restorable", "nothing until it is promoted");
        else if (cluster.Spec.At(SpecField.Archive) is null)
            screen.Fact("Restorable", "only snapshots; spec.archive is not set");
        else if (cluster.Id != "")
            screen.Fact("Restorable", "not reported yet");
        foreach (JsonNode timeline in cluster.Status.Items(StatusField.ArchiveEarlierTimelines).Reverse())
            screen.Fact("", WindowOf(timeline));
        if (cluster.Id != "" && cluster.Spec.At(SpecField.StandbyDestination) is not null)
            screen.Fact("", "earlier moments, as far as the old source's archive, in spec.standby, still has them");
        WriteOldVolumes();
    }

    public void WriteOldVolumes()
    {
        JsonNode[] oldVolumes = cluster.Status.Items(StatusField.OldVolumes);
        foreach (var volumes in oldVolumes.GroupBy(each => each.Number(OldVolumeField.Recovery)))
        {
            string way = MayReturnTo(volumes.Key)
                ? $" To return to them, run kubectl kv restore {cluster.Arguments} --old-volumes {volumes.Key}"
                : "";
            string names = string.Join(", ", volumes.Select(each => each.Text(OldVolumeField.Name)));
            string size = Screen.Bytes(volumes.Sum(each => each.Number(OldVolumeField.Size)));
            screen.Fact("Set aside", $"{names} ({size}), kept until you delete them.{way}");
        }
    }

    private bool MayReturnTo(long? recovery)
    {
        // While the other site serves, a return to this site's old volumes would make both sites accept writes.
        if (cluster.IsOutOfService)
            return false;

        // A site that was once a source, and was later promoted again, still has the volumes from its time as the
        // source. Such a site is offered only the volumes of its latest recovery.
        bool wasSource =
            (cluster.Status.At(StatusField.SetAside) ?? cluster.Spec.At(SpecField.StandbySetAside)) is not null;
        return wasSource ? recovery == cluster.Status.Number(StatusField.LastRecoveryNumber) : recovery > 0;
    }

    private static string WindowOf(JsonNode? timeline)
    {
        string name = $"timeline {timeline.Text(TimelineField.Timeline)}";
        string revisions =
            $"revisions {timeline.Text(TimelineField.FromRevision)} to {timeline.Text(TimelineField.UntilRevision)}";
        string until = Screen.Moment(timeline.Time(TimelineField.Until));
        if (timeline.Time(TimelineField.From) is { } from)
            return $"{Screen.Moment(from)} to {until} ({revisions}), {name}";
        return timeline.At(TimelineField.FromRevision) is null ? $"no moment of {name}" : $"{revisions}, {name}";
    }

    private void WriteFacts()
    {
        JsonNode? status = cluster.Status;
        if (status.Time(StatusField.ObservedAt) is { } observed)
            screen.Fact("Observed", $"{Screen.Age(now - observed)} ago; the operator renews this every 5m");
        if (cluster.IsStandby)
            WriteSource();

        string release = status.Text(StatusField.Release) is { Length: > 0 } text ? $", release {text}" : "";
        if (status.Text(StatusField.Version) is { Length: > 0 } version)
            screen.Fact("Version", $"etcd {version}{release}");
        if (status.At(StatusField.Tls) is not null)
        {
            string client = status.Text(StatusField.TlsClientMode);
            screen.Fact("Ports", $"client {client}, peer {status.Text(StatusField.TlsPeerMode)}");
        }

        if (cluster.Members.Min(member => member.Time(MemberField.CheckedAt)) is not { } oldest)
            return;
        IEnumerable<JsonNode> notChecked = cluster.Members.Where(each => each.Time(MemberField.CheckedAt) is null);
        string pending = string.Join(", ", notChecked.Select(each => each.Text(MemberField.Name)));
        screen.Fact(
            "Data check",
            $"passed {Screen.Age(now - oldest)} ago{(pending.Length > 0 ? $"; not yet on {pending}" : "")}");
    }

    /// <summary>Shows a running CA rotation, the clients that it waits for, and the command that ends the wait.
    /// </summary>
    private void WriteRotation()
    {
        if (cluster.Status.Text(StatusField.AuthorityRotation) is not { Length: > 0 } step)
            return;

        screen.Line();
        screen.Line(step, Tone.Warning);
        if (cluster.Status.Text(StatusField.AuthorityRotationOverride) is { Length: > 0 } value)
        {
            screen.Command(
                $"kubectl annotate kvcluster {cluster.Arguments} {Kubectl.ManagerFlag} --overwrite " +
                $"{Names.RefuseClients}={value}");
        }

        JsonNode[] clients = cluster.Status.Items(StatusField.TlsClients);
        if (clients.Length > 0)
            screen.Line("It waits for these clients:");
        foreach (JsonNode client in clients)
            screen.Line($"- {client.Text()}", indent: 2);
    }

    private void WriteSource()
    {
        string id = cluster.SourceId == "" ? "" : $" (cluster {cluster.SourceId})";
        string store = Destinations.Describe(cluster.Spec.At(SpecField.StandbyDestination));
        screen.Fact("Source", $"{SourceTitle}{id}, through its archive in {store}");
        screen.Fact(
            "Replayed",
            Lag is null
                ? "nothing yet"
                : $"revision {cluster.Status.Text(StatusField.StandbyRevision)}, as of {Screen.Age(Lag)} ago");
    }

    private void WriteProductionGaps()
    {
        string[] gaps = [.. ProductionGaps.Of(cluster)];
        screen.Fact("Production", gaps.Length == 0 ? "has every recommended setting" : "lacks:");
        foreach (string gap in gaps)
            screen.Fact("", $"- {gap}");
    }

    private void WriteProblems(IEnumerable<Problem> problems)
    {
        foreach (Problem problem in problems)
        {
            screen.Line();
            screen.Line(
                $"{(problem.IsSerious ? "Fault" : "Warning")}: {problem.Reason}",
                problem.IsSerious ? Tone.Bad : Tone.Warning);
            if (problem.Message.Length > 0)
                WriteMessage(problem);
            if (problem.Advice.Length > 0)
                screen.Line($"What to do: {problem.Advice}", Tone.Strong, indent: 2);
            if (problem.Command is { } command)
                screen.Command(command);
        }
    }

    /// <summary>The messages of a new cluster that waits have commands on lines of their own.</summary>
    private void WriteMessage(Problem problem)
    {
        bool hasCommands = problem.Reason is Reasons.EarlierLife or Reasons.BackupsUnreadable;
        foreach (string line in hasCommands ? problem.Message.Split('\n') : [problem.Message])
        {
            if (hasCommands && line.StartsWith("kubectl ", StringComparison.Ordinal))
                screen.Command(line.Replace($"-n {cluster.Namespace}", cluster.Scope, StringComparison.Ordinal));
            else
                screen.Line(line, indent: 2);
        }
    }

    private string HealthOf(JsonNode member, MemberPods pods) => member switch
    {
        _ when cluster.IsAsleep => "asleep",
        _ when member.Items(MemberField.Alarms) is [var alarm, ..] => alarm.Text(),
        _ when pods.Contradicts(member) => "down",
        _ when member.IsTrue(MemberField.Healthy) => "ok",
        _ when member.Text(MemberField.Phase) is MemberPhases.Joining or MemberPhases.Leaving =>
            member.Text(MemberField.Phase).ToLowerInvariant(),
        _ => member.Time(MemberField.SilentSince) is { } since ? $"down {Screen.Age(now - since)}" : "down",
    };
}
