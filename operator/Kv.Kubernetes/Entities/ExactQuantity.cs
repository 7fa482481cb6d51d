using System.Globalization;
using k8s.Models;

namespace Kv.Kubernetes.Entities;

/// <summary>A Kubernetes quantity that keeps its spelling. The base class would write "1024Mi" as "1Gi", which would
/// change the hash of a pod template. A malformed text counts as zero, and is passed on for the API server to reject,
/// so that one bad quantity does not make its whole object unreadable.</summary>
public sealed class ExactQuantity(string text)
    : ResourceQuantity(TryParse(text, out decimal amount) ? amount : 0, 0, SuffixFormat.DecimalSI)
{
    private static readonly (string Suffix, decimal Factor)[] Suffixes =
    [
        ("Ki", 1L << 10), ("Mi", 1L << 20), ("Gi", 1L << 30), ("Ti", 1L << 40), ("Pi", 1L << 50), ("Ei", 1L << 60),
        ("n", 1e-9m), ("u", 1e-6m), ("m", 1e-3m), ("k", 1e3m), ("M", 1e6m), ("G", 1e9m), ("T", 1e12m), ("P", 1e15m),
        ("E", 1e18m),
    ];

    public override string ToString() => text;

    /// <summary>Parses a quantity, and returns false if the text is malformed. Unlike the parser of the base class,
    /// this method does not slow down on a huge exponent.</summary>
    public static bool TryParse(string text, out decimal amount)
    {
        const NumberStyles Plain = NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint;
        amount = 0;

        // A suffix counts only at the end of the text: "1E" is one exa, but "1E3" is 1000.
        foreach ((string suffix, decimal factor) in Suffixes)
        {
            if (!text.EndsWith(suffix, StringComparison.Ordinal))
                continue;
            var number = text.AsSpan(0, text.Length - suffix.Length);
            return decimal.TryParse(number, Plain, CultureInfo.InvariantCulture, out amount)
                && TryMultiply(ref amount, factor);
        }

        return text.Length > 0
            && !char.IsWhiteSpace(text[0])
            && decimal.TryParse(text, Plain | NumberStyles.AllowExponent, CultureInfo.InvariantCulture, out amount);
    }

    private static bool TryMultiply(ref decimal amount, decimal factor)
    {
        if (Math.Abs(amount) > decimal.MaxValue / Math.Max(factor, 1))
            return false;
        amount *= factor;
        return true;
    }
}
