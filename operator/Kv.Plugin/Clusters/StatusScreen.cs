using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Clusters;

/// <summary>Shows a cluster's state and problems, and then its members and backups.</summary>
internal sealed class StatusScreen(Screen screen, ClusterView cluster, DateTimeOffset now)
{
    /// <summary>Whether to list each recommended setting that the cluster lacks.</summary>
    public bool IsVerbose { get; init; }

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
    /// <returns>False if the cluster needs attention.</returns>
    public bool Write(JsonNode? pods, JsonNode? snapshots)
    {
        var health = new ClusterHealth(cluster, pods, snapshots, now);
        WriteHeadline(health);
        foreach (Problem problem in health.Problems)
            new ProblemScreen(screen, cluster).Write(problem);
        if (health.BeganEmpty is { } beganEmpty)
            new ProblemScreen(screen, cluster).Write($"Warning: {beganEmpty.Reason}", beganEmpty);
        WriteRotation();
        screen.Line();
        if (!cluster.IsStandby)
        {
            WriteMembers(health);
            screen.Line();
        }

        WriteFacts();
        WriteBackups(snapshots);
        WriteProductionGaps();
        foreach (Problem note in Diagnosis.NotesOn(cluster))
            new ProblemScreen(screen, cluster).Write(note);
        return !health.NeedsAttention;
    }

    private void WriteHeadline(ClusterHealth health)
    {
        string remark = EarlierLife.Of(cluster) is null ? "" : ", but without the data of an earlier cluster";
        screen.Line(
            $"{cluster.Title}: {DescribeState(health)}{remark}",
            health.NeedsAttention ? ProblemScreen.ToneOf(health.Attention) : Tone.Good);
        if (health.Message is { } message)
            screen.Line(cluster.WithScope(message));
    }

    private string DescribeState(ClusterHealth health)
    {
        string phase = health.Phase;
        if (cluster.IsStandby)
            return $"{(phase == ClusterPhases.Standby ? phase : $"{phase}, a standby")} of {SourceTitle}, {Following}";
        return $"{phase}, {health.Pods.ReadyCount} of {health.MemberCount} ready";
    }

    public void WriteMembers(JsonNode? pods) => WriteMembers(new ClusterHealth(cluster, pods, snapshots: null, now));

    private void WriteMembers(ClusterHealth health) => screen.Table(
        ["MEMBER", "ROLE", "HEALTH", IsDown ? "INDEX" : "LAG", "SIZE", "POD", "NODE", "ZONE"],
        cluster.Members.Select(member => RowOf(member, health)));

    private (string[] Cells, Tone Tone) RowOf(JsonNode member, ClusterHealth health)
    {
        string word = health.HealthOf(member);
        bool isAsExpected = word is "ok" or "asleep" or "joining" or "leaving";
        if (word == "down" && member.Time(MemberField.SilentSince) is { } since)
            word += $" {Screen.Age(now - since)}";
        string[] cells =
        [
            member.Text(MemberField.Name), member.Text(MemberField.Role), word, ProgressOf(member),
            Screen.Bytes(member.Number(MemberField.DbSize)), health.Pods.StateOf(member),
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
        bool isOlder = last.Time(SnapshotField.CompletedAt) < cluster.Json.Time("metadata.creationTimestamp");
        string origin = isOlder ? ", from before this KvCluster was created" : "";
        screen.Fact("Snapshot", (snapshots, last) switch
        {
            (null, _) => "unknown, because the KvSnapshots cannot be read",
            (_, null) => $"none{next}",
            _ => $"{last.Name()}, {Screen.Age(now - last.Time(SnapshotField.CompletedAt))} ago, revision " +
                $"{last.Text(SnapshotField.Revision)}{origin}{next}",
        });
        WriteTimelines();
        if (cluster.Id != "" && cluster.Spec.At(SpecField.StandbyDestination) is not null)
            screen.Fact("", "earlier moments, as far as the old source's archive, in spec.standby, still has them");
        WriteOldVolumes();
    }

    private void WriteTimelines()
    {
        List<string> lines = [];
        bool hasCurrent = cluster.Status.At(StatusField.Archive).At(TimelineField.Until) is not null;
        if (!hasCurrent && DescribeMissingTimeline() is { } cause)
            lines.Add(cause);

        // A user must choose a timeline only if there are earlier ones.
        Timeline[] timelines = Timeline.AllOf(cluster);
        lines.AddRange(timelines.Select(each => hasCurrent && timelines.Length == 1 ? each.Window : each.Choice));
        foreach ((int index, string line) in lines.Index())
            screen.Fact(index == 0 ? "Restorable" : "", line);
    }

    private string? DescribeMissingTimeline()
    {
        if (cluster.IsStandby)
            return "nothing until it is promoted";
        if (cluster.Spec.At(SpecField.Archive) is null)
            return "only snapshots; spec.archive is not set";
        return cluster.Id == "" ? null : "not reported yet";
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

    private void WriteFacts()
    {
        JsonNode? status = cluster.Status;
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
        screen.Fact("Production", gaps.Length switch
        {
            0 => "has every recommended setting",
            _ when IsVerbose => "lacks:",
            _ => $"lacks {gaps.Length} of the recommended settings, which --verbose lists",
        });
        foreach (string gap in IsVerbose ? gaps : [])
            screen.Fact("", $"- {gap}");
    }
}
