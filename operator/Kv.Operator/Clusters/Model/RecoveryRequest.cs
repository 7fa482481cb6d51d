using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Kv.Operator.Api;

namespace Kv.Operator.Clusters.Model;

/// <summary>The parsed recover annotation, a short form of a KvRestore that carries its confirmation with it:
/// <c>survivor=MEMBER,confirm=UID</c>, <c>snapshot=NAME,confirm=UID</c> or <c>archive=MOMENT,confirm=CLUSTER_ID</c>.
/// Only the last may stop a cluster that has a quorum, and without a confirmation it is a dry run. A confirmed value
/// works once, so <c>attempt=N</c> exists to make a new value.</summary>
/// <param name="Text">The annotation value.</param>
public sealed record RecoveryRequest(string Text)
{
    private const string Form =
        "Use survivor=MEMBER,confirm=UID or snapshot=NAME,confirm=UID, where UID is metadata.uid of this KvCluster, " +
        "or archive=latest, archive=TIME, archive=REVISION or before-deletion-of=KEY";

    /// <summary>Empty if the value is malformed.</summary>
    public RestoreOrigin From { get; private init; } = new();

    /// <summary>Empty if the value has none.</summary>
    public string Confirmation { get; private init; } = "";

    public bool IsDryRun => From.Archive is not null && Confirmation.Length == 0;

    /// <summary>Stands for the value in the cluster's status and in the name of its KvRestore.</summary>
    public string Hash => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(Text)), 0, 6);

    private string? Malformation { get; init; }

    /// <summary>Returns null if the annotation is missing or empty.</summary>
    public static RecoveryRequest? Read(string? annotation)
    {
        string text = (annotation ?? "").Trim();
        if (text.Length == 0)
            return null;
        var request = new RecoveryRequest(text);
        var from = new RestoreOrigin();
        (string confirmed, int? timeline) = ("", null);
        foreach (string part in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            int equals = part.IndexOf('=');
            string value = part[(equals + 1)..].Trim();
            switch (equals > 0 && value.Length > 0 ? part[..equals].TrimEnd() : null)
            {
                case "survivor" when from.Survivor is null:
                    from.Survivor = new SurvivorOrigin { Member = value };
                    break;
                case "snapshot" when from.Snapshot is null:
                    from.Snapshot = new SnapshotOrigin { Name = value };
                    break;
                case "archive" when from.Archive is null && MomentOf(value) is { } moment:
                    from.Archive = moment;
                    break;
                case "before-deletion-of" when from.Archive is null:
                    from.Archive = new ArchiveOrigin { BeforeDeletionOf = Uri.UnescapeDataString(value) };
                    break;
                case "timeline" when timeline is null && int.TryParse(value, NumberStyles.None, null, out int number):
                    timeline = number;
                    break;
                case "confirm" when confirmed.Length == 0:
                    confirmed = value;
                    break;
                case "attempt":
                    break;
                default:
                    return request with { Malformation = $"has an invalid part, '{part}'" };
            }
        }

        from.Archive?.Timeline = timeline;
        return (from.Survivor, from.Snapshot, from.Archive, timeline) switch
        {
            ({ }, null, null, null) or (null, { }, null, null) or (null, null, { }, _) =>
                request with { From = from, Confirmation = confirmed },
            (_, _, null, null) => request with { Malformation = "must set either survivor or snapshot" },
            _ => request with { Malformation = "mixes parts of different requests" },
        };
    }

    /// <summary>Why the request is malformed, or is not meant for this cluster; null if it is valid.</summary>
    /// <param name="clusterId">In hexadecimal; null while the cluster has none.</param>
    public string? ProblemFor(string clusterUid, string? clusterId)
    {
        if (Malformation is not null)
            return $"The recover annotation {Malformation}. {Form}.";
        if (IsDryRun || Confirmation == (From.Archive is null ? clusterUid : clusterId))
            return null;
        if (From.Archive is not null)
        {
            return $"The recover annotation confirms {Confirmation}, but the cluster's ID is {clusterId ?? "unset"}. " +
                "A restore changes the ID. If it is done, remove the annotation.";
        }

        return Confirmation.Length == 0
            ? $"The recover annotation is not confirmed: add confirm={clusterUid}."
            : $"The recover annotation confirms the wrong UID. This KvCluster's UID is {clusterUid}.";
    }

    private static ArchiveOrigin? MomentOf(string text) =>
        text == "latest" ? new ArchiveOrigin()
        : long.TryParse(text, NumberStyles.None, null, out long revision) ? new ArchiveOrigin { Revision = revision }
        : Regex.IsMatch(text, Patterns.Time) ? new ArchiveOrigin { Time = text }
        : null;
}
