using System.Text.Json.Serialization;

namespace Kv;

/// <summary>What has happened to the cluster whose data a standby holds.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<FateKind>))]
public enum FateKind
{
    /// <summary>The source was restored in place from a backup, and has discarded its later writes.</summary>
    Restored,

    /// <summary>The source was rebuilt from a surviving member, or was installed again and then restored.</summary>
    Rebuilt,

    /// <summary>A promoted standby has taken over from the source.</summary>
    Replaced,

    /// <summary>The source was installed again, and began without its data.</summary>
    StartedEmpty,

    /// <summary>Another cluster now writes to the source's archive, and nothing records where its data came from.
    /// </summary>
    Unknown,
}

/// <summary>Says that a standby's data is no longer the present state of its source, and which cluster has that state.
/// </summary>
/// <param name="ClusterId">The cluster that goes on, in hexadecimal; null if the archive does not name it.</param>
/// <param name="Timeline">That cluster's timeline in the source's archive; null if it archives elsewhere.</param>
public sealed record SourceFate(FateKind Kind, string? ClusterId, int? Timeline);
