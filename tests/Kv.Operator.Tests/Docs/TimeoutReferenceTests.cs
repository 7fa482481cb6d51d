using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Docs;

/// <summary>Keeps the figures on the page of timeouts equal to the constants in the source.</summary>
[Quick(ReadsSource = true)]
public sealed class TimeoutReferenceTests
{
    private const string SampleSource = """
        // Wait = TimeSpan.FromSeconds(1);
        private static readonly TimeSpan Wait = TimeSpan.FromSeconds(90);
        public TimeSpan Deadline { get; init; } = TimeSpan.FromMinutes(5);
        private const int IdleMinutesMax = 30;
        private const int BytesMax = 64 << 20;
        private const int FilesMax = 200_000;
        template.Spec.GracePeriodSeconds = 15;
        limits["memory"] = "256Mi";
        Probe = Probe("/livez", period: 5, failures: 6),
        { } when until > now + Wait => TimeSpan.FromSeconds(2),
        Twice = 1;
        Twice = 2;
        """;

    private static readonly string[] SourceFolders = ["node", "operator"];

    private static readonly SourceConstants Sample = new(ReadSample);

    private static string PagePath => Path.Combine(ChartFiles.Root, TimeoutReference.Page);

    [Fact]
    public async Task Every_figure_equals_its_constant()
    {
        var files = SourceFolders
            .Select(folder => Path.Combine(ChartFiles.Root, folder))
            .SelectMany(folder => Directory.GetFiles(folder, "*.cs", SearchOption.AllDirectories))
            .ToLookup(file => Path.GetFileNameWithoutExtension(file));
        var constants = new SourceConstants(name => files[name].Select(File.ReadAllText));

        string current = TimeoutReference.Write(await File.ReadAllTextAsync(PagePath), constants);
        if (Environment.GetEnvironmentVariable("KV_REWRITE") == "1")
            await File.WriteAllTextAsync(PagePath, current);

        string[] missingLines = [.. current.Split('\n').Except(await File.ReadAllLinesAsync(PagePath))];
        string missing = string.Join('\n', missingLines).Trim();
        Assert.True(
            missing.Length == 0,
            $"{TimeoutReference.Page} is stale; run tests/tools/regenerate.sh. It should say:\n{missing}");
    }

    [Fact]
    public void Every_limit_names_its_origin()
    {
        string page = File.ReadAllText(PagePath);

        Assert.Contains("<!-- PlanTimeouts.", page, StringComparison.Ordinal);
        Assert.Empty(TimeoutReference.FindRowsWithoutOrigin(page));
        Assert.Empty(TimeoutReference.FindStrayComments(page));
    }

    [Theory]
    [InlineData("1 second", "Sample.Wait", "90 seconds")]
    [InlineData("2 minutes", "Sample.Wait", "90 seconds")]
    [InlineData("1 minute", "Sample.Deadline * 4", "20 minutes")]
    [InlineData("2 hours", "Sample.IdleMinutesMax * 2", "1 hour")]
    [InlineData("1 MiB", "Sample.BytesMax", "64 MiB")]
    [InlineData("1,000", "Sample.FilesMax", "200,000")]
    [InlineData("5 seconds", "Sample.GracePeriodSeconds", "15 seconds")]
    [InlineData("1Mi", "Sample.memory", "256Mi")]
    [InlineData("1 second", "Sample.Probe#1 * Sample.Probe#2", "30 seconds")]
    [InlineData("7 days", "field: spec.keepFor", "7 days")]
    public void A_figure_gets_the_value_of_its_constant(string figure, string origin, string expected) =>
        Assert.Equal($"{expected}<!-- {origin} -->", TimeoutReference.Write($"{figure}<!-- {origin} -->", Sample));

    [Theory]
    [InlineData("Sample.Renamed", "is missing")]
    [InlineData("Other.Wait", "is missing")]
    [InlineData("Sample.Probe#3", "is missing")]
    [InlineData("Sample.Twice", "is ambiguous")]
    [InlineData("Sample.Probe", "is not a single literal")]
    [InlineData("Wait", "does not have the form")]
    public void A_constant_that_cannot_be_read_is_an_error(string origin, string expected)
    {
        var ex = Assert.Throws<FormatException>(() => TimeoutReference.Write($"1<!-- {origin} -->", Sample));

        Assert.Contains(origin, ex.Message, StringComparison.Ordinal);
        Assert.Contains(expected, ex.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("| A stop | 5 seconds | It is short. |", 1)]
    [InlineData("| A stop | 5 seconds<!-- Sample.Wait -->, or 2 | It is short. |", 1)]
    [InlineData("| A stop | 5 seconds<!-- flag: stop-after --> | It takes 1 step. |", 0)]
    [InlineData("| A stop | `spec.s3.timeout` | You have chosen it. |", 0)]
    public void A_limit_without_an_origin_is_found(string row, int count) =>
        Assert.Equal(count, TimeoutReference.FindRowsWithoutOrigin(row).Length);

    private static IEnumerable<string> ReadSample(string file)
    {
        if (file == "Sample")
            yield return SampleSource;
    }
}
