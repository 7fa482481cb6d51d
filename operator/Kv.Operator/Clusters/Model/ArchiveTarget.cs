using System.Globalization;
using Kv.Operator.Api;

namespace Kv.Operator.Clusters.Model;

/// <summary>The point up to which <c>kv-node archive restore</c> replays an archive. If no time, revision or deleted
/// key is set, the command restores the latest state.</summary>
public sealed record ArchiveTarget
{
    public string? Time { get; init; }

    public string? Revision { get; init; }

    public string? DeletedKey { get; init; }

    public string? Timeline { get; init; }

    /// <summary>Converts the point in time, revision or deleted key that a KvRestore names into the command's
    /// terms.</summary>
    public static ArchiveTarget Of(ArchiveOrigin moment) => new()
    {
        Time = moment.Time,
        Revision = moment.Revision?.ToString(CultureInfo.InvariantCulture),
        DeletedKey = moment.BeforeDeletionOf,
        Timeline = moment.Timeline?.ToString(CultureInfo.InvariantCulture),
    };

    /// <summary>Returns the command-line flags that select this point. Dollar signs are escaped, because Kubernetes
    /// would otherwise expand <c>$(NAME)</c> in a key, and an error message could then reveal a Secret.</summary>
    public IEnumerable<string> Flags() => new (string Flag, string? Value)[]
        {
            ("to-time", Time), ("to-revision", Revision), ("before-deletion-of", DeletedKey), ("timeline", Timeline),
        }
        .Where(each => each.Value is not null)
        .Select(each => $"--{each.Flag}={each.Value!.Replace("$", "$$", StringComparison.Ordinal)}");
}
