using System.Text;
using System.Text.Json.Nodes;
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
