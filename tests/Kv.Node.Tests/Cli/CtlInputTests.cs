using System.Text;
using Kv.Primitives;

namespace Kv.Node.Tests.Cli;

/// <summary>etcdctl reads lines through a buffer, and passwords without one.</summary>
public sealed class CtlInputTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(int.MaxValue)]
    public void Lines_do_not_depend_on_how_the_input_arrives(int readBytesMax)
    {
        string[] lines = ["put é 😀", "", "put k \uDCFF\r", new string('v', 100_000), ""];
        var terminal = new MemoryTerminal
        {
            Input = RawText.Encode(string.Join('\n', lines) + "\nunfinished"),
            ReadBytesMax = readBytesMax,
        };

        Assert.All(lines, line => Assert.Equal(line, terminal.ReadLine()));
        Assert.Null(terminal.ReadLine());
    }

    [Fact]
    public void Many_lines_take_few_reads()
    {
        var terminal = new MemoryTerminal { Input = Encoding.UTF8.GetBytes(new string('\n', 10_000)) };

        for (int count = 0; count < 10_000; count++)
            Assert.Equal("", terminal.ReadLine());

        Assert.Equal(1, terminal.ReadCount);
    }

    [Fact]
    public void A_password_leaves_the_rest_of_the_input_unread()
    {
        var terminal = new MemoryTerminal { Input = "secret\r\nrest\n"u8.ToArray() };

        Assert.Equal("secret", terminal.AskPassword("Password: "));

        Assert.Equal("rest\n"u8, terminal.Input.Span);
    }

    [Fact]
    public void Input_that_a_line_has_read_ahead_is_not_lost()
    {
        var terminal = new MemoryTerminal { Input = "line\nsecret\nthe\nrest"u8.ToArray() };

        Assert.Equal("line", terminal.ReadLine());
        Assert.Equal("secret", terminal.ReadPassword());
        Assert.Equal("the\nrest"u8, terminal.ReadToEnd());
    }
}
