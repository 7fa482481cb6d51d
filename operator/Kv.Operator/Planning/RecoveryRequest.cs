namespace Kv.Operator.Planning;

/// <summary>The parsed recovery annotation: <c>survivor=MEMBER,confirm=UID</c> or
/// <c>snapshot=KVSNAPSHOT,confirm=UID</c>. A recovery can lose writes that only other members hold, so parsing is
/// strict and the UID must match the KvCluster's.</summary>
/// <param name="Text">The annotation value.</param>
public sealed record RecoveryRequest(string Text)
{
    private const string Form =
        "Use survivor=MEMBER,confirm=UID or snapshot=NAME,confirm=UID, where UID is metadata.uid of this KvCluster";

    /// <summary>The member whose data is kept; empty for a recovery from a snapshot.</summary>
    public string Survivor { get; private init; } = "";

    /// <summary>The KvSnapshot to restore; empty for a recovery from a surviving member.</summary>
    public string Snapshot { get; private init; } = "";

    /// <summary>Why the request is invalid; null if it is valid.</summary>
    public string? Problem { get; private init; }

    /// <summary>Returns null if the annotation is missing or empty.</summary>
    public static RecoveryRequest? Read(string? annotation, string clusterUid)
    {
        string text = (annotation ?? "").Trim();
        if (text.Length == 0)
            return null;

        var request = new RecoveryRequest(text);
        string confirmed = "";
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
                case "confirm" when confirmed.Length == 0:
                    confirmed = value;
                    break;
                default:
                    return request with { Problem = $"The recover annotation has an invalid part, '{part}'. {Form}." };
            }
        }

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
