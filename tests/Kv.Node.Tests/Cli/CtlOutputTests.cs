using System.Buffers;
using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Ctl.Formats;
using Kv.Ctl.Output;
using Kv.Ctl.Parsing;
using Mvccpb;

namespace Kv.Node.Tests.Cli;

/// <summary>etcdctl streams its output. The tests in Kv.Interop.Tests compare that output with the real tool's.
/// </summary>
public sealed class CtlOutputTests
{
    [Theory]
    [InlineData("simple", false)]
    [InlineData("simple", true)]
    [InlineData("json", false)]
    [InlineData("fields", false)]
    [InlineData("protobuf", false)]
    public void Printing_takes_no_memory_for_each_key(string format, bool isHex)
    {
        const int KeyCount = 10_000;
        byte[] value = [.. Enumerable.Range(0, 256).Select(each => (byte)each)];
        var pair = new KeyValue { Key = "key".ToBytes(), Value = ByteString.CopyFrom(value), ModRevision = 1000 };
        var range = new RangeResponse { Header = new(), Kvs = { Enumerable.Repeat(pair, KeyCount) } };
        var watch = new WatchResponse { Header = new(), Events = { range.Kvs.Select(kv => new Event { Kv = kv }) } };
        long printed = 0;
        var printer = new Printer(new MemoryTerminal { OnOutput = bytes => printed += bytes.Length }, format, isHex);
        printer.PrintKeys(new RangeResponse { Kvs = { pair } });

        long before = GC.GetAllocatedBytesForCurrentThread();
        printer.PrintKeys(range);
        printer.PrintKeys(watch);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, TextOutput.BufferBytes);
        Assert.InRange(printed, 2 * KeyCount * value.Length, long.MaxValue);
    }

    [Fact]
    public void Concurrent_watches_do_not_mix_their_lines()
    {
        var printed = new ArrayBufferWriter<byte>();
        var printer = new Printer(new MemoryTerminal { OnOutput = printed.Write }, "json", isHex: false);
        var change = new Event { Kv = new() { Value = ByteString.CopyFrom(new byte[TextOutput.BufferBytes / 2]) } };
        var response = new WatchResponse { Events = { Enumerable.Repeat(change, 5) } };

        Parallel.For(0, 100, _ => printer.PrintKeys(response));

        string[] lines = Encoding.UTF8.GetString(printed.WrittenSpan).TrimEnd().Split('\n');
        Assert.Equal((100, 1), (lines.Length, lines.Distinct().Count()));
    }

    [Fact]
    public void Output_that_could_not_be_sent_is_not_sent_with_the_next_line()
    {
        List<string> attempts = [];
        var terminal = new MemoryTerminal { OnOutput = FailFirst };

        Assert.Throws<IOException>(() => terminal.WriteLine("first"));
        terminal.WriteLine("second");

        Assert.Equal(["first\n", "second\n"], attempts);

        void FailFirst(ReadOnlySpan<byte> bytes)
        {
            attempts.Add(Encoding.UTF8.GetString(bytes));
            if (attempts.Count == 1)
                throw new IOException();
        }
    }

    [Fact]
    public void JSON_strings_have_the_escapes_of_Go()
    {
        var printed = new ArrayBufferWriter<byte>();
        var printer = new Printer(new MemoryTerminal { OnOutput = printed.Write }, "json", isHex: false);

        printer.Print(new AuthUserListResponse { Users = { "", "a\"\\\n\u0001<é😀\u2028z" } });

        Assert.Equal(
            """{"users":["","a\"\\\n\u0001\u003cé😀\u2028z"]}""" + "\n", Encoding.UTF8.GetString(printed.WrittenSpan));
    }
}
