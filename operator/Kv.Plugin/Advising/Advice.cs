namespace Kv.Plugin.Advising;

/// <summary>Looks up the advice for a reason that the operator reports.</summary>
internal static class Advice
{
    /// <summary>Returns the steps as the plugin prints them. Returns null if the reason has no advice of its own, as
    /// may be the case for a reason of a later operator.</summary>
    public static string? For(string reason)
    {
        IEnumerable<ReasonAdvice> degraded = ReasonAdvice.Sections.SelectMany(section => section.Entries);
        if (degraded.FirstOrDefault(each => each.Reason == reason) is { } entry)
            return (entry.PluginSteps ?? entry.Steps).Plain;
        return ProblemAdvice.ReportedByOperator.FirstOrDefault(each => each.Reason == reason)?.Steps.Plain;
    }
}
