using System.Globalization;

namespace Kv.Server.Metrics;

/// <summary>Formats floats in Go's shortest form, as etcd's metrics do. It uses the fewest digits that round-trip, and
/// scientific notation if the exponent is below -4 or at least 6: <c>20480</c>, <c>1.70405436e+08</c>, <c>0.0001</c>,
/// <c>+Inf</c>. Go never uses an exponent for integer types, such as bucket counts.</summary>
internal static class GoFloat
{
    public static string Format(double value)
    {
        if (double.IsNaN(value))
            return "NaN";
        if (double.IsInfinity(value))
            return value > 0 ? "+Inf" : "-Inf";
        if (value == 0)
            return "0";

        // In this range, neither Go nor .NET uses an exponent.
        if (Math.Abs(value) is >= 1e-4 and < 1e6)
            return value.ToString("R", CultureInfo.InvariantCulture);

        // "R" gives the shortest digits that round-trip (at most 17), in either fixed or scientific notation.
        string text = Math.Abs(value).ToString("R", CultureInfo.InvariantCulture);
        string[] parts = text.Split('E');
        int shift = parts.Length == 2 ? int.Parse(parts[1], CultureInfo.InvariantCulture) : 0;
        int point = parts[0].IndexOf('.');
        string digits = parts[0].Replace(".", "");
        int leadingZeros = digits.Length - digits.TrimStart('0').Length;
        int exponent = (point < 0 ? parts[0].Length : point) - leadingZeros - 1 + shift;
        digits = digits.Trim('0');
        return (value < 0 ? "-" : "") + Scientific(digits, exponent);
    }

    /// <param name="digits">The significant digits, without leading or trailing zeros.</param>
    /// <param name="exponent">The power of ten, with the decimal point after the first digit.</param>
    private static string Scientific(string digits, int exponent)
    {
        string fraction = digits.Length > 1 ? "." + digits[1..] : "";
        string sign = exponent < 0 ? "-" : "+";
        return string.Create(CultureInfo.InvariantCulture, $"{digits[0]}{fraction}e{sign}{Math.Abs(exponent):00}");
    }
}
