using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Kv.Operator.Api;

namespace Kv.Operator.Clusters.Model;

/// <summary>The parsed recover annotation of a KvCluster, with which a user requests a restore. The annotation is a
/// short form of a KvRestore that includes its own confirmation: <c>survivor=MEMBER,confirm=UID</c>,
/// <c>snapshot=NAME,confirm=UID</c> or <c>archive=MOMENT,confirm=CLUSTER_ID</c>. Only the archive form may stop a
/// cluster that has a quorum. That form is a dry run if it has no confirmation. The operator carries out each confirmed
/// value only once, so a user adds <c>attempt=N</c> to repeat a request.</summary>
/// <param name="Text">The annotation value.</param>
public sealed record RecoveryRequest(string Text)
{
    private const string Form =
        "Use survivor=MEMBER,confirm=UID or snapshot=NAME,confirm=UID, where UID is metadata.uid of this KvCluster, " +
        "or archive=latest, archive=TIME, archive=REVISION or before-deletion-of=KEY";

    /// <summary>The source of the data that the annotation names. No source is set if the annotation is
    /// malformed.</summary>
    public RestoreOrigin From { get; private init; } = new();

    /// <summary>The value after <c>confirm=</c> in the annotation; empty if the annotation has no such part.</summary>
    public string Confirmation { get; private init; } = "";

    public bool IsDryRun => From.Archive is not null && Confirmation.Length == 0;

    /// <summary>A short hash of the annotation's text. It identifies the request in the cluster's status, and in the
    /// name of the KvRestore that carries out the request.</summary>
    public string Hash => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(Text)), 0, 6);

    private string? Malformation { get; init; }

    /// <summary>Parses the value of a KvCluster's recover annotation. The value is a comma-separated list of key=value
    /// parts that names exactly one source of data: a surviving member, a snapshot, or a moment in the archive. Returns
    /// null if the annotation is missing or empty. A malformed value still gives a request, whose error
    /// <see cref="ProblemFor"/> reports.</summary>
    public static RecoveryRequest? Read(string? annotation)
    {
        string text = (annotation ?? "").Trim();
        if (text.Length == 0)
            return null;
        var request = new RecoveryRequest(text);
        var from = new RestoreOrigin();
        string confirmation = "";
        int? timeline = null;
        foreach (string part in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            int equals = part.IndexOf('=');
            string value = part[(equals + 1)..].Trim();
            bool hasKeyAndValue = equals > 0 && value.Length > 0;
            string? key = hasKeyAndValue ? part[..equals].TrimEnd() : null;
            switch (key)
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
                case "confirm" when confirmation.Length == 0:
                    confirmation = value;
                    break;
                case "attempt":

                    // This part only makes the text differ from an earlier request, so that it is carried out again.
                    break;
                default:
                    return request with { Malformation = $"has an invalid part, '{part}'" };
            }
        }

        from.Archive?.Timeline = timeline;
        object?[] sources = [from.Survivor, from.Snapshot, from.Archive];
        bool hasOneSource = sources.Count(source => source is not null) == 1;
        bool hasTimelineWithoutArchive = timeline is not null && from.Archive is null;
        if (hasOneSource && !hasTimelineWithoutArchive)
            return request with { From = from, Confirmation = confirmation };
        if (from.Archive is null && timeline is null)
            return request with { Malformation = "must set either survivor or snapshot" };
        return request with { Malformation = "mixes parts of different requests" };
    }

    /// <summary>Returns why the recover annotation is malformed or is not confirmed for this cluster. Returns null if
    /// it is valid. A restore from the archive is confirmed with the etcd cluster ID, and is a dry run without one. Any
    /// other restore is confirmed with the KvCluster's UID.</summary>
    /// <param name="clusterId">The cluster's ID in hexadecimal; null while the cluster has no ID.</param>
    public string? ProblemFor(string clusterUid, string? clusterId)
    {
        if (Malformation is not null)
            return $"The recover annotation {Malformation}. {Form}.";
        string? expectedConfirmation = From.Archive is null ? clusterUid : clusterId;
        if (IsDryRun || Confirmation == expectedConfirmation)
            return null;
        if (From.Archive is not null)
        {
            return $"The recover annotation confirms {Confirmation}, but the cluster's ID is {clusterId ?? "unset"}. " +
                "A restore changes the ID. If the restore has already happened, remove the annotation.";
        }

        return Confirmation.Length == 0
            ? $"The recover annotation is not confirmed: add confirm={clusterUid}."
            : $"The recover annotation confirms the wrong UID. This KvCluster's UID is {clusterUid}.";
    }

    /// <summary>Parses the value after <c>archive=</c>. Returns null unless the value is "latest", a revision or a
    /// time.</summary>
    private static ArchiveOrigin? MomentOf(string text)
    {
        if (text == "latest")
            return new ArchiveOrigin();
        if (long.TryParse(text, NumberStyles.None, null, out long revision))
            return new ArchiveOrigin { Revision = revision };
        if (Regex.IsMatch(text, Patterns.Time))
            return new ArchiveOrigin { Time = text };
        return null;
    }
}
