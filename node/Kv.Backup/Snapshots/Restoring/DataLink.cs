using System.Text.Json;
using System.Text.Json.Serialization;

namespace Kv.Backup;

/// <summary>How a cluster follows on the one that its <see cref="DataLink"/> names.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<LinkKind>))]
public enum LinkKind
{
    /// <summary>The cluster was restored from the earlier cluster's archive, or from one of its snapshots.</summary>
    Restore,

    /// <summary>The cluster was rebuilt from the volume of one of its own members, and has kept its ID.</summary>
    Rebuild,

    /// <summary>The cluster was a standby of the earlier cluster, and was promoted to take over from it.</summary>
    Promotion,

    /// <summary>The cluster writes to the earlier cluster's archive, but began without that cluster's data.</summary>
    Empty,
}

/// <summary>Says where a cluster's data came from. A restore or a promotion writes the link into the first member's
/// data directory, that member passes it to the archiver, and the archiver stores it with the cluster's timelines. A
/// link holds no credentials.</summary>
/// <param name="ClusterId">The earlier cluster, in hexadecimal.</param>
public sealed record DataLink(LinkKind Kind, string ClusterId)
{
    /// <summary>Each list of IDs is limited, because every base of an archive carries a copy of the link.</summary>
    private const int IdsMax = 16;

    /// <summary>The URL of the archive or the snapshot that had the data; null if it is not known.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Url { get; init; }

    /// <summary>The earlier cluster's timeline; null for a snapshot.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? Timeline { get; init; }

    /// <summary>The earlier cluster's last revision that this cluster has; null if it is not known. For
    /// <see cref="LinkKind.Empty"/>, this is the revision at which the earlier cluster's timeline ended.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? Revision { get; init; }

    /// <summary>When a promotion took place, in UTC; null for the other kinds.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTime? Time { get; init; }

    /// <summary>The revision with which a promoted cluster began; null for the other kinds, and before 11.0.0.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? FirstRevision { get; init; }

    /// <summary>The IDs of still earlier clusters from which the data was restored, separated by commas. They are
    /// repeated here because retention deletes old timelines together with their links.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? RestoredFrom { get; init; }

    /// <summary>The IDs of still earlier clusters that a promotion has replaced, separated by commas.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? TakenOver { get; init; }

    /// <summary>The clusters whose data this link continues by restores alone, the nearest first.</summary>
    public IEnumerable<string> GetRestoredIds() =>
        Kind is LinkKind.Restore or LinkKind.Rebuild ? [ClusterId, .. Split(RestoredFrom)] : [];

    /// <summary>The clusters whose data this link continues through a promotion, the nearest first.</summary>
    public IEnumerable<string> GetTakenOverIds() =>
        Kind == LinkKind.Promotion ? [ClusterId, .. Split(TakenOver)] : Split(TakenOver);

    /// <summary>Turns IDs into the value of <see cref="RestoredFrom"/> or <see cref="TakenOver"/>.</summary>
    /// <param name="ids">The nearest cluster comes first, because the end of a long list is dropped.</param>
    public static string? Join(IEnumerable<string> ids) =>
        string.Join(',', ids.Distinct().Take(IdsMax)) is { Length: > 0 } joined ? joined : null;

    /// <returns>Null if the text is empty, or is not a link that this release understands.</returns>
    public static DataLink? TryParse(string json)
    {
        try
        {
            return json is "" ? null : JsonSerializer.Deserialize(json, DataLinkJson.Default.DataLink);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public string ToJson() => JsonSerializer.Serialize(this, DataLinkJson.Default.DataLink);

    private static string[] Split(string? ids) => ids?.Split(',') ?? [];
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(DataLink))]
internal sealed partial class DataLinkJson : JsonSerializerContext;
