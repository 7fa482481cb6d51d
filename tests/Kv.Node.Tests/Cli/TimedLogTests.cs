using Kv.Testing;
using Kv.Tools.Commands;

namespace Kv.Node.Tests.Cli;

public sealed class TimedLogTests
{
    [Fact]
    public async Task A_line_begins_with_the_time_whichever_overload_writes_it()
    {
        using var output = new StringWriter();
        using var log = new TimedLog(output, new ManualTime(DateTimeOffset.UnixEpoch));

        Action<string> write = log.WriteLine;
        write("a");
        await log.WriteLineAsync("b", TestContext.Current.CancellationToken);

        Assert.Equal("1970-01-01 00:00:00Z a\n1970-01-01 00:00:00Z b\n", output.ToString());
    }
}
