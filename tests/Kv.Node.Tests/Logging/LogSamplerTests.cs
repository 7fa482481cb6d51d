using Kv.Server.Logging;
using Kv.Testing;

namespace Kv.Node.Tests.Logging;

public sealed class LogSamplerTests
{
    private readonly ManualTime _time = new();

    [Fact]
    public void After_100_lines_in_a_second_one_in_100_is_logged_with_the_count_of_the_others()
    {
        var sampler = new LogSampler(_time);

        Assert.Equal(new long[100], OmittedBeforeEachLine(sampler, occurrences: 100));
        Assert.Equal([99, 99], OmittedBeforeEachLine(sampler, occurrences: 250));
    }

    [Fact]
    public void The_first_line_of_the_next_second_counts_what_was_left_out_before_it()
    {
        var sampler = new LogSampler(_time);
        OmittedBeforeEachLine(sampler, occurrences: 130);

        _time.Advance(TimeSpan.FromMilliseconds(999));
        Assert.Empty(OmittedBeforeEachLine(sampler, occurrences: 1));

        _time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal([31, .. new long[99]], OmittedBeforeEachLine(sampler, occurrences: 101));
    }

    private static long[] OmittedBeforeEachLine(LogSampler sampler, int occurrences)
    {
        List<long> lines = [];
        for (int occurrence = 0; occurrence < occurrences; occurrence++)
        {
            if (sampler.ShouldLog(out long omitted))
                lines.Add(omitted);
        }

        return [.. lines];
    }
}
