using System.Text.RegularExpressions;

namespace Kv.Operator.Resources.Jobs;

/// <summary>Checks that a value from a bucket or an annotation has only letters, digits and hyphens. Such a value
/// becomes an argument of a container, where Kubernetes would expand <c>$(NAME)</c> to a variable that may come from a
/// Secret.</summary>
internal static partial class SafeWord
{
    public static bool IsValid(string text) => Word().IsMatch(text);

    [GeneratedRegex(@"\A[A-Za-z0-9-]{1,64}\z", RegexOptions.CultureInvariant)]
    private static partial Regex Word();
}
