using System.Text.RegularExpressions;
using Kv.Operator.Api;
using Kv.Primitives;

namespace Kv.Operator.Clusters.Configuration.Times;

/// <summary>The durations in a spec, such as 90m, 12h, 30d and 4w.</summary>
public static partial class DurationText
{
    /// <summary>Returns null for a text that the CRDs do not allow.</summary>
    public static TimeSpan? Parse(string? text) =>
        text is not null && Allowed().IsMatch(text) ? TimeText.ParseSpan(text) : null;

    [GeneratedRegex(Patterns.Span)]
    private static partial Regex Allowed();
}
