using System.Globalization;
using System.Text;

namespace Kv.Interop.Tests.Wire;

/// <summary>Collects a replay's comparisons, exclusions and differences.</summary>
public sealed class ReplayReport
{
    private const int ShownMax = 12;

    private readonly Dictionary<string, int> _excluded = [with(StringComparer.Ordinal)];
    private readonly List<string> _differences = [];
    private int _compared;

    public void Exclude(string reason, int count = 1) =>
        _excluded[reason] = _excluded.GetValueOrDefault(reason) + count;

    public void Compare(string? difference)
    {
        _compared++;
        if (difference is not null)
            _differences.Add(difference);
    }

    /// <summary>Fails the test if any response differs or if the counts are unexpected. The counts catch requests that
    /// were excluded by mistake.</summary>
    /// <param name="expected">The compared and excluded totals, then the exclusions by reason, most frequent first.
    /// </param>
    public void MustBeClean(string program, string expected)
    {
        string numbers = Numbers();
        Assert.True(
            _differences.Count == 0,
            $"{program}: {_differences.Count} answers differ.\n{numbers}\n"
                + string.Join('\n', _differences.Take(ShownMax)));
        Assert.Equal(expected, numbers, ignoreLineEndingDifferences: true);
    }

    private string Numbers()
    {
        var text = new StringBuilder();
        text.Append(CultureInfo.InvariantCulture, $"{_compared} compared, {_excluded.Values.Sum()} left out");
        IOrderedEnumerable<KeyValuePair<string, int>> ordered = _excluded
            .OrderByDescending(pair => pair.Value)
            .ThenBy(pair => pair.Key, StringComparer.Ordinal);
        foreach ((string reason, int count) in ordered)
            text.Append(CultureInfo.InvariantCulture, $"\n{count}: {reason}");
        return text.ToString();
    }
}
