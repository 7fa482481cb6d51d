namespace Kv.Primitives;

/// <summary>Suggests what a mistyped flag or command should have been.</summary>
public static class Spelling
{
    /// <summary>Returns the first of the nearest names, or null if each needs too many edits.</summary>
    public static string? Nearest(string typed, IEnumerable<string> names, int editsMax = 2)
    {
        string? nearest = names.MinBy(name => EditDistance(typed, name));
        return nearest is not null && EditDistance(typed, nearest) <= editsMax ? nearest : null;
    }

    /// <summary>Levenshtein distance, computed one matrix row at a time.</summary>
    private static int EditDistance(string left, string right)
    {
        int[] row = [.. Enumerable.Range(0, right.Length + 1)];
        for (int i = 1; i <= left.Length; i++)
        {
            int diagonal = row[0];
            row[0] = i;
            for (int j = 1; j <= right.Length; j++)
            {
                int replaced = diagonal + (left[i - 1] == right[j - 1] ? 0 : 1);
                diagonal = row[j];
                row[j] = Math.Min(replaced, Math.Min(row[j], row[j - 1]) + 1);
            }
        }

        return row[^1];
    }
}
