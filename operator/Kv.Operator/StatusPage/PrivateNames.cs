using System.Text.RegularExpressions;

namespace Kv.Operator.StatusPage;

/// <summary>The page has no login, but repeats statuses and events, which Kubernetes protects. Some of those name a
/// cluster's clients, or the key before whose deletion it is restored.</summary>
internal static partial class PrivateNames
{
    public static string Hide(string text) => Named().Replace(text, "$1(hidden)");

    // Each name runs to the end of the text if its own end was cut off.
    [GeneratedRegex(
        @"(?<1>These still do: ).*?(?=\. To cut |$)|(?<1>before-deletion-of[= ]|deletion of the key (?=')).*",
        RegexOptions.Singleline)]
    private static partial Regex Named();
}
