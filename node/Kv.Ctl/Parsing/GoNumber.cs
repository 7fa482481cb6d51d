namespace Kv.Ctl.Parsing;

/// <summary>Parses integers with the syntax and error messages of Go.</summary>
internal static class GoNumber
{
    /// <param name="explain">Turns Go's message into that of a bad argument.</param>
    public static long Parse(string text, int radix, Func<string, string>? explain = null)
    {
        if (FindFault(text, radix, isSigned: true, out Int128 value) is not { } fault)
            return (long)value;
        throw explain is null ? new(ExitCode.Error, fault) : CommandException.BadArguments(explain(fault));
    }

    /// <summary>Go prints a negative number with a sign, not in two's complement.</summary>
    public static string ToLeaseId(long id) => id < 0 ? $"-{-(Int128)id:x15}" : $"{id:x16}";

    public static ulong ParseMemberId(string text, Func<string, string> explain) =>
        FindFault(text, radix: 16, isSigned: false, out Int128 value) is { } fault
            ? throw CommandException.BadArguments(explain(fault))
            : (ulong)value;

    /// <param name="radix">0 lets a prefix such as "0x" decide, and allows underscores.</param>
    public static string? FindFault(string text, int radix, bool isSigned, out Int128 value)
    {
        string digits = (isSigned && text is ['-' or '+', ..] ? text[1..] : text).ToLowerInvariant();
        if (radix == 0)
            (radix, digits) = SplitPrefix(digits.Replace("_", "", StringComparison.Ordinal));

        value = 0;
        foreach (char letter in digits)
        {
            int digit = "0123456789abcdef".AsSpan(0, radix).IndexOf(letter);
            if (digit < 0)
                return Fault("invalid syntax");
            value = (value * radix) + (text[0] == '-' ? -digit : digit);
            if (value < long.MinValue || value > (isSigned ? long.MaxValue : ulong.MaxValue))
                return Fault("value out of range");
        }

        return digits.Length == 0 ? Fault("invalid syntax") : null;

        string Fault(string reason) =>
            $"strconv.{(isSigned ? "ParseInt" : "ParseUint")}: parsing {GoString.Quote(text)}: {reason}";
    }

    private static (int Radix, string Digits) SplitPrefix(string text) => text switch
    {
        ['0', 'x', .. var digits] => (16, digits),
        ['0', 'o', .. var digits] => (8, digits),
        ['0', 'b', .. var digits] => (2, digits),
        ['0', ..] => (8, text),
        _ => (10, text),
    };
}
