using System.Text.RegularExpressions;

namespace Kv.Operator.Resources.Jobs;

/// <summary>Checks that a value from a bucket or an annotation is one plain word. Such values become arguments of
/// containers, in which Kubernetes would expand <c>$(NAME)</c> from a Secret.</summary>
internal static partial class SafeWord
{
    public static bool IsValid(string text) => Word().IsMatch(text);

    [GeneratedRegex(@"\A[A-Za-z0-9-]{1,64}\z", RegexOptions.CultureInvariant)]
    private static partial Regex Word();
}
