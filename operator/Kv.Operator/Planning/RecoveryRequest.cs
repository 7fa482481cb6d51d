namespace Kv.Operator.Planning;

/// <summary>The parsed recovery annotation: <c>survivor=MEMBER,confirm=UID</c> or
/// <c>snapshot=KVSNAPSHOT,confirm=UID</c>. A recovery can lose writes that only other members hold, so parsing is
/// strict and the UID must match the KvCluster's.
/// <para>A restore from the archive, <c>archive=MOMENT,confirm=CLUSTER_ID</c>, also works on a healthy cluster. It is
/// confirmed with the ID that it changes, so that an annotation that is applied again cannot repeat it.</para>
/// </summary>
/// <param name="Text">The annotation value.</param>
public sealed record RecoveryRequest(string Text)
{
    private const string Form =
        "Use survivor=MEMBER,confirm=UID or snapshot=NAME,confirm=UID, where UID is metadata.uid of this KvCluster, " +
        "or archive=latest, archive=TIME, archive=REVISION or before-deletion-of=KEY";

    /// <summary>The member whose data is kept; empty for a recovery from a snapshot.</summary>
    public string Survivor { get; private init; } = "";

    /// <summary>The KvSnapshot to restore; empty for a recovery from a surviving member.</summary>
    public string Snapshot { get; private init; } = "";

    /// <summary>The moment of the archive to restore; null for any other request, and for a malformed one.</summary>
    public ArchiveTarget? Archive { get; private init; }

    /// <summary>Whether only a dry run of <see cref="Archive"/> is asked for.</summary>
    public bool IsDryRun { get; private init; }

    /// <summary>Why the request is invalid; null if it is valid.</summary>
    public string? Problem { get; private init; }

    /// <summary>Returns null if the annotation is missing or empty.</summary>
    /// <param name="clusterId">In hexadecimal; null while the cluster has none, and so has nothing to lose.</param>
    public static RecoveryRequest? Read(string? annotation, string clusterUid, string? clusterId = null)
    {
        string text = (annotation ?? "").Trim();
        if (text.Length == 0)
            return null;

        var request = new RecoveryRequest(text);
        (string confirmed, ArchiveTarget? target, string? timeline) = ("", null, null);
        foreach (string part in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            int equals = part.IndexOf('=');
            string value = part[(equals + 1)..].Trim();
            string? key = equals > 0 && value.Length > 0 ? part[..equals].TrimEnd() : null;
            switch (key)
            {
                case "survivor" when request.Survivor.Length == 0:
                    request = request with { Survivor = value };
                    break;
                case "snapshot" when request.Snapshot.Length == 0:
                    request = request with { Snapshot = value };
                    break;
                case "archive" when target is null && ArchiveTarget.Parse(value) is { } moment:
                    target = moment;
                    break;
                case "before-deletion-of" when target is null:
                    target = new ArchiveTarget { DeletedKey = Uri.UnescapeDataString(value) };
                    break;
                case "timeline" when timeline is null && value.Length < 9 && value.All(char.IsAsciiDigit):
                    timeline = value;
                    break;
                case "confirm" when confirmed.Length == 0:
                    confirmed = value;
                    break;
                default:
                    return request with { Problem = $"The recover annotation has an invalid part, '{part}'. {Form}." };
            }
        }

        if (target is null && timeline is null)
            return Confirm(request, confirmed, clusterUid);
        return target is null || request is not { Survivor: "", Snapshot: "" }
            ? request with { Problem = $"The recover annotation mixes parts of different requests. {Form}." }
            : ConfirmArchive(request with { Archive = target with { Timeline = timeline } }, confirmed, clusterId);
    }

    private static RecoveryRequest ConfirmArchive(RecoveryRequest request, string confirmed, string? clusterId)
    {
        if (confirmed.Length == 0)
        {
            string advice = $"To restore, add confirm={clusterId ?? "CLUSTER_ID"}.";
            return request with { IsDryRun = true, Problem = $"The recover annotation asks for a dry run. {advice}" };
        }

        return clusterId is null || confirmed == clusterId ? request : request with
        {
            Archive = null,
            Problem = $"The recover annotation confirms {confirmed}, but the cluster's ID is {clusterId}. A restore " +
                "changes the ID. If it is done, remove the annotation.",
        };
    }

    private static RecoveryRequest Confirm(RecoveryRequest request, string confirmed, string clusterUid)
    {
        if (request.Survivor.Length > 0 == request.Snapshot.Length > 0)
            return request with { Problem = $"The recover annotation must set either survivor or snapshot. {Form}." };
        return confirmed == clusterUid
            ? request
            : request with
            {
                Problem = confirmed.Length == 0
                    ? $"The recover annotation is not confirmed: add confirm={clusterUid}."
                    : $"The recover annotation confirms the wrong UID. This KvCluster's UID is {clusterUid}.",
            };
    }
}
