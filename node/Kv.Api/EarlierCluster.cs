using System.Globalization;

namespace Kv;

/// <summary>The cluster from which a promoted standby has taken over. The operator and the plugin pass this value to a
/// Job that reads that cluster's archive on behalf of the promoted cluster. The Job then looks only at the earlier
/// cluster's timelines, and does not expect the archive to keep up with the running cluster.</summary>
/// <param name="ClusterId">In hexadecimal; null if an earlier release made the promotion and recorded no ID.</param>
/// <param name="Revision">The last revision that the promoted cluster has taken over; null if it is not known.</param>
public sealed record EarlierCluster(string? ClusterId, long? Revision)
{
    /// <summary>The environment variable that carries the value. It is not a flag, because the images of earlier
    /// releases would reject an unknown flag.</summary>
    public const string Variable = "KV_EARLIER_CLUSTER";

    /// <summary>Reads the form <c>CLUSTER-ID/REVISION</c>, in which either part may be empty.</summary>
    /// <returns>Null if the text does not have that form.</returns>
    public static EarlierCluster? Parse(string? text)
    {
        if (text?.Split('/') is not [var id, var revisionText] || !id.All(char.IsAsciiHexDigitLower))
            return null;
        bool hasRevision = long.TryParse(revisionText, NumberStyles.None, CultureInfo.InvariantCulture, out long last);
        if (!hasRevision && revisionText != "")
            return null;
        return new EarlierCluster(id == "" ? null : id, hasRevision ? last : null);
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{ClusterId}/{Revision}");
}
