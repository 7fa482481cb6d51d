using System.Globalization;

namespace Kv.Primitives;

/// <summary>Reads the quantities of Kubernetes, such as <c>500m</c>, <c>10Gi</c> or <c>1e3</c>.</summary>
public static class QuantityText
{
    private const NumberStyles Plain = NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint;

    private static readonly (string Suffix, decimal Factor)[] Suffixes =
    [
        ("Ki", 1L << 10), ("Mi", 1L << 20), ("Gi", 1L << 30), ("Ti", 1L << 40), ("Pi", 1L << 50), ("Ei", 1L << 60),
        ("n", 1e-9m), ("u", 1e-6m), ("m", 1e-3m), ("k", 1e3m), ("M", 1e6m), ("G", 1e9m), ("T", 1e12m), ("P", 1e15m),
        ("E", 1e18m),
    ];

    /// <returns>Null if the text is malformed, or if its amount is too large for a decimal.</returns>
    public static decimal? Parse(string? text)
    {
        // A suffix counts only at the end of the text: "1E" is one exa, but "1E3" is 1000.
        foreach ((string suffix, decimal factor) in Suffixes)
        {
            if (text?.EndsWith(suffix, StringComparison.Ordinal) != true)
                continue;
            decimal? number = NumberOf(text.AsSpan(..^suffix.Length), Plain);
            return Math.Abs(number ?? 0) <= decimal.MaxValue / Math.Max(factor, 1) ? number * factor : null;
        }

        return NumberOf(text, Plain | NumberStyles.AllowExponent);
    }

    private static decimal? NumberOf(ReadOnlySpan<char> text, NumberStyles styles) =>
        decimal.TryParse(text, styles, CultureInfo.InvariantCulture, out decimal number) ? number : null;
}
