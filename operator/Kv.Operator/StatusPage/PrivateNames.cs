using System.Text.RegularExpressions;

namespace Kv.Operator.StatusPage;

/// <summary>Hides sensitive names in the text that the status page shows. The page needs no login, but repeats statuses
/// and events that Kubernetes shows only to authorized users. Some of those messages name a cluster's clients, or a
/// key: a restore can go back to the moment before a given key was deleted.</summary>
internal static partial class PrivateNames
{
    public static string Hide(string text) => Named().Replace(text, "$1(hidden)");

    // The pattern matches a list of clients or a key, together with the phrase that introduces it. If a message was
    // truncated before the end of the names, the match runs to the end of the text.
    [GeneratedRegex(
        @"(?<1>These still do: ).*?(?=\. To cut |$)|(?<1>before-deletion-of[= ]|deletion of the key (?=')).*",
        RegexOptions.Singleline)]
    private static partial Regex Named();
}
