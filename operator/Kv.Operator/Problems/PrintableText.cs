namespace Kv.Operator.Problems;

/// <summary>Makes a message safe to show. A message can quote what a user wrote, which must neither control the
/// reader's terminal, nor forge a line, nor change the order in which the rest of the line appears.</summary>
internal static class PrintableText
{
    public static string Of(string text) => string.Concat(text.Select(each => IsUnsafe(each) ? ' ' : each));

    /// <summary>Keeps the line feeds of a message that gives a command a line of its own.</summary>
    public static string OfLines(string text) => string.Join('\n', text.Split('\n').Select(Of));

    /// <summary>The ranges have Unicode's separators of lines, and its embeddings, overrides and isolates.</summary>
    public static bool IsUnsafe(char each) =>
        char.IsControl(each) || each is (>= '\u2028' and <= '\u202E') or (>= '\u2066' and <= '\u2069');
}
