namespace Kv.Interop.Tests.Differential;

/// <summary>Shows where two long texts begin to differ.</summary>
internal static class Difference
{
    private const int ContextLength = 500;

    public static string Describe(string expected, string actual)
    {
        int start = Math.Max(0, expected.AsSpan().CommonPrefixLength(actual) - ContextLength);
        return $"model:  {Excerpt(expected, start)}\nmember: {Excerpt(actual, start)}";
    }

    /// <summary>A part of the text, with dots in place of the rest.</summary>
    public static string Excerpt(string text, int start = 0)
    {
        int end = Math.Min(text.Length, start + (2 * ContextLength));
        return (start > 0 ? "..." : "") + text[start..end] + (end < text.Length ? "..." : "");
    }
}
