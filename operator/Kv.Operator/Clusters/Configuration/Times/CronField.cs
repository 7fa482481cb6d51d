using System.Globalization;

namespace Kv.Operator.Clusters.Configuration.Times;

/// <summary>One field of a cron schedule, as a bit set of matching values.</summary>
/// <param name="IsAny">Whether the field starts with an asterisk, and so counts as unrestricted.</param>
internal readonly record struct CronField(ulong Bits, bool IsAny)
{
    public bool Has(int value) => (Bits & (1UL << value)) != 0;

    /// <summary>Parses one field of a cron schedule.</summary>
    /// <param name="what">The field's name for error messages, such as "minute".</param>
    /// <param name="text">Comma-separated items: an asterisk, a value or a range, each with an optional step.</param>
    /// <param name="names">Optional names for the values, starting at <paramref name="minimum"/>.</param>
    /// <exception cref="FormatException">The field is invalid. The message is meant for users.</exception>
    public static CronField Parse(string what, string text, int minimum, int maximum, string[]? names = null)
    {
        ulong bits = 0;
        foreach (string item in text.Split(','))
        {
            string[] parts = item.Split('/');
            (int from, int to) = RangeOf(parts[0]);
            int step = 1;
            if (parts.Length == 2)
            {
                step = NumberOf(parts[1]);

                // A single value with a step, such as 5/10, runs from that value up to the maximum.
                bool isSingleValue = parts[0] != "*" && !parts[0].Contains('-', StringComparison.Ordinal);
                if (isSingleValue)
                    to = maximum;
            }

            if (parts.Length > 2 || step == 0 || from > to)
                throw Bad(item);
            for (int value = from; value <= to; value += step)
                bits |= 1UL << value;
        }

        return new CronField(bits, text.StartsWith('*'));

        (int From, int To) RangeOf(string range)
        {
            if (range == "*")
                return (minimum, maximum);
            string[] ends = range.Split('-');
            int first = ValueOf(ends[0]);
            return ends.Length switch
            {
                1 => (first, first),
                2 => (first, ValueOf(ends[1])),
                _ => throw Bad(range),
            };
        }

        int ValueOf(string word)
        {
            int index = names is null
                ? -1
                : Array.FindIndex(names, name => name.Equals(word, StringComparison.OrdinalIgnoreCase));
            int value = index >= 0 ? minimum + index : NumberOf(word);
            return value >= minimum && value <= maximum ? value : throw Bad(word);
        }

        int NumberOf(string word) =>
            word.Length <= 3 && int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out int number)
                ? number
                : throw Bad(word);

        FormatException Bad(string part) =>
            new($"'{part}' is not a valid {what}: use a number from {minimum} to {maximum}, a range, or *");
    }
}
