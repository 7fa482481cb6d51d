using System.Globalization;
using System.Text.RegularExpressions;

namespace Kv.Plugin.Kube;

/// <summary>Reads the quantities of Kubernetes, such as <c>500m</c> or <c>10Gi</c>.</summary>
internal static partial class Quantities
{
    /// <summary>Parses a whole or decimal number with an optional unit. Returns null for any other text.</summary>
    public static decimal? AmountOf(string quantity)
    {
        if (Quantity().Match(quantity) is not { Success: true } found)
            return null;
        string unit = found.Groups[2].Value;
        int power = unit is "" ? 0 : "m kMGT".IndexOf(unit[0] == 'K' ? 'k' : unit[0], StringComparison.Ordinal) - 1;
        return decimal.Parse(found.Groups[1].ValueSpan, CultureInfo.InvariantCulture)
            * (decimal)Math.Pow(unit.EndsWith('i') ? 1024 : 1000, power);
    }

    [GeneratedRegex(@"^([0-9]{1,13}(?:\.[0-9]{1,9})?)(|[mkMGT]|[KMGT]i)$")]
    private static partial Regex Quantity();
}
