using Kv.Operator.Hosting;
using Kv.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Operator.Tests.Hosting;

[Quick]
public sealed class TextLogTests
{
    [Fact]
    public void Neither_a_message_nor_an_exception_can_control_the_terminal_or_forge_a_line()
    {
        const string Planted = "a\e[2J\u009b\r\nb";
        using var text = new StringWriter();
        var entry = new LogEntry<string>(
            LogLevel.Warning, "Kv.Operator", 2, Planted, new IOException(Planted), (message, _) => message);

        new TextLogFormatter(new ManualTime(DateTimeOffset.UnixEpoch)).Write(entry, null, text);

        Assert.Equal(
            "1970-01-01T00:00:00.000Z warn: Kv.Operator[2] a [2J   b System.IO.IOException: a [2J   b\n",
            text.ToString());
    }
}
