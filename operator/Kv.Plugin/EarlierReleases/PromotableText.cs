namespace Kv.Plugin.EarlierReleases;

/// <summary>An operator of an earlier release appends the message of the condition Promotable to the message that says
/// why a standby does not follow. The reader then takes that reassuring last sentence for the outcome.</summary>
internal static class PromotableText
{
    private const string Reassurance = "The standby can be promoted.";

    /// <summary>Returns a message about a failure without the sentence that says that the standby can be promoted.
    /// </summary>
    public static string RemoveFrom(string message) => message
        .Replace($" {Reassurance}", "", StringComparison.Ordinal)
        .Replace(Reassurance, "", StringComparison.Ordinal)
        .TrimStart();
}
