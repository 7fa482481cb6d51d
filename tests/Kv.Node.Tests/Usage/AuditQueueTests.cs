using System.IO.Pipes;
using System.Text;
using System.Text.Json.Nodes;
using Kv.Files;
using Kv.Server.Audit;
using Kv.Server.Configuration;
using Kv.Server.Logging;
using Kv.Server.Metrics;
using Kv.Testing;
using Microsoft.Extensions.Logging;

namespace Kv.Node.Tests.Usage;

public sealed class AuditQueueTests
{
    private static readonly byte[] Line = Encoding.UTF8.GetBytes($$"""{"key":"{{new string('k', 1000)}}"}""");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public void A_blocked_output_holds_up_no_caller_and_every_line_is_written_or_counted()
    {
        const int Lines = 3 * AuditQueue.WaitingBytesMax / 1000;
        using var open = new ManualResetEventSlim();
        using var output = new Output(() => open.Wait(Token));
        var dropped = new Counter();
        using (var queue = new AuditQueue(output, dropped, TimeProvider.System))
        {
            for (int number = 0; number < Lines; number++)
                queue.Add(Line);
            open.Set();
        }

        output.Closed.Wait(Token);
        Assert.InRange(dropped.Value, Lines / 4, Lines - 1);
        Assert.Equal(dropped.Value, output.Lines.Sum(each => (long?)each["dropped"]) ?? 0);
        Assert.Equal(Lines - dropped.Value, output.Lines.Count(each => each["key"] is not null));
    }

    [Fact]
    public void A_failed_write_leaves_a_line_once_the_output_works_again()
    {
        int failures = 1;
        using var reported = new ManualResetEventSlim();
        using var output = new Output(() => _ = failures-- > 0 ? throw new IOException("full") : 0);
        var dropped = new Counter();
        using (var queue = new AuditQueue(output, dropped, TimeProvider.System) { Failed = _ => reported.Set() })
        {
            queue.Add(Line);
            reported.Wait(Token);
            queue.Add(Line);
        }

        output.Closed.Wait(Token);
        Assert.Equal([1, null], output.Lines.Select(each => (long?)each["dropped"]));
        Assert.Equal(1, dropped.Value);
    }

    [Fact]
    public void A_file_that_is_deleted_with_its_folder_comes_back()
    {
        using var folder = new TempDirectory();
        string path = Path.Combine(folder["logs"], "audit.log");
        using var file = new RotatingFile(path, new LogRotation(), TimeProvider.System);
        file.Write(new LogLine(LogLevel.Information, [1]));

        Directory.Delete(folder["logs"], recursive: true);
        file.Write(new LogLine(LogLevel.Information, [2]));

        Assert.Equal([2], File.ReadAllBytes(path));
    }

    [Fact]
    public void Lines_for_a_closed_pipe_are_counted_and_reported_at_the_end()
    {
        using var pipe = new AnonymousPipeServerStream(PipeDirection.Out);
        pipe.DisposeLocalCopyOfClientHandle();
        using var output = new DescriptorOutput(pipe.SafePipeHandle.DangerousGetHandle(), "pipe");
        (var dropped, long lost) = (new Counter(), 0);
        using (var queue = new AuditQueue(output, dropped, TimeProvider.System) { Abandoned = count => lost = count })
            queue.Add(Line);

        Assert.Equal((1, 1), (dropped.Value, lost));
    }

    [Theory]
    [InlineData("audit")]
    [InlineData("link")]
    public void A_file_that_is_replaced_by_one_of_the_same_length_is_opened_again(string name)
    {
        using var folder = new TempDirectory();
        File.CreateSymbolicLink(folder["link"], folder["audit"]);
        using var file = new RotatingFile(folder[name], new LogRotation(), TimeProvider.System);

        File.Move(folder["audit"], folder["old"]);
        File.WriteAllBytes(folder["audit"], []);
        file.Write(new LogLine(LogLevel.Information, [1]));

        Assert.Equal([1], File.ReadAllBytes(folder["audit"]));
    }

    [Fact]
    public void A_file_is_not_at_a_path_that_cannot_be_followed()
    {
        using var folder = new TempDirectory();
        using FileStream file = File.Create(folder["audit"]);
        Assert.True(Descriptors.IsAtPath(file.SafeFileHandle, folder["audit"]));

        File.Delete(folder["audit"]);
        File.CreateSymbolicLink(folder["audit"], folder["audit"]);
        Assert.False(Descriptors.IsAtPath(file.SafeFileHandle, folder["audit"]));
    }

    private sealed class Output(Action beforeWrite) : ILogOutput
    {
        private readonly StringBuilder _text = new();

        public ManualResetEventSlim Closed { get; } = new();

        public IEnumerable<JsonNode> Lines =>
            $"{_text}".Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(each => JsonNode.Parse(each)!);

        public void Write(LogLine line)
        {
            beforeWrite();
            _text.Append(Encoding.UTF8.GetString(line.Bytes));
        }

        public void Dispose() => Closed.Set();
    }
}
