using System.Text.RegularExpressions;
using Kv.Operator.Api;

namespace Kv.Operator.Planning;

/// <summary>A moment in an archive, as <c>kv-node archive restore</c> takes it. Without a time, revision or key, it is
/// the latest.</summary>
public sealed record ArchiveTarget
{
    public string? Time { get; init; }

    public string? Revision { get; init; }

    public string? DeletedKey { get; init; }

    public string? Timeline { get; init; }

    /// <summary>Reads <c>latest</c>, a revision or a time. Returns null for anything else.</summary>
    public static ArchiveTarget? Parse(string text) => text switch
    {
        "latest" => new ArchiveTarget(),
        { Length: < 19 } when text.All(char.IsAsciiDigit) => new ArchiveTarget { Revision = text },
        _ => Regex.IsMatch(text, Patterns.Time) ? new ArchiveTarget { Time = text } : null,
    };

    /// <summary>Kubernetes would expand <c>$(NAME)</c> in a key, and an error could then show a Secret.</summary>
    public IEnumerable<string> Flags() => new (string Flag, string? Value)[]
        {
            ("to-time", Time), ("to-revision", Revision), ("before-deletion-of", DeletedKey), ("timeline", Timeline),
        }
        .Where(each => each.Value is not null)
        .Select(each => $"--{each.Flag}={each.Value!.Replace("$", "$$", StringComparison.Ordinal)}");
}
