using System.Text;

namespace Kv.Primitives;

/// <summary>Reads a flag's list as Go's pflag does: as CSV, so an item may be in double quotes. Unlike pflag, it drops
/// empty items and the spaces around an item, and accepts a misplaced quote as part of its item.</summary>
public static class FlagItems
{
    public static string[] Split(string text)
    {
        List<string> items = [];
        for (ReadOnlySpan<char> rest = text.AsSpan().Trim(); !rest.IsEmpty;)
        {
            // No item of ours can contain a comma, so quotes around a whole list are harmless too.
            items.AddRange((TakeQuoted(ref rest) ?? TakePlain(ref rest))
                .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries));
            rest = rest.IsEmpty ? rest : rest[1..].TrimStart();
        }

        return [.. items];
    }

    private static string TakePlain(ref ReadOnlySpan<char> rest)
    {
        string item = (rest.IndexOf(',') is >= 0 and int comma ? rest[..comma] : rest).ToString();
        rest = rest[item.Length..];
        return item;
    }

    private static string? TakeQuoted(ref ReadOnlySpan<char> rest)
    {
        var item = new StringBuilder();
        for (ReadOnlySpan<char> left = rest; left is ['"', ..] && left[1..].IndexOf('"') is >= 0 and int length;)
        {
            item.Append(left.Slice(1, length));
            left = left[(length + 2)..];
            if (left.TrimStart() is [] or [',', ..])
            {
                rest = left.TrimStart();
                return item.ToString();
            }

            item.Append('"');
        }

        return null;
    }
}
