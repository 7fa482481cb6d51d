using System.Diagnostics;
using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Scenarios;
using static System.StringComparison;

namespace Kv.Operator.Tests.TaskPages;

/// <summary>Runs the commands of a page in their order, and compares each output with the sample below the command.
/// <see cref="CommandTable"/> says which sections the current test must follow.</summary>
internal sealed class PageWalk(string page, ReaderShell shell)
{
    private readonly DocCommand[] _commands = [.. DocCommand.All.Where(each => each.Document == page)];
    private readonly PageSample[] _samples = PageSample.On(page);

    /// <summary>The positions of the commands that were run, and of the samples that were seen.</summary>
    private readonly HashSet<int> _done = [];

    private Queue<DocCommand[]> _blocks = [];
    private string _section = "";

    /// <summary>The page's placeholders, and what the reader writes for each.</summary>
    public Dictionary<string, string> Placeholders { get; } = [];

    /// <summary>The namespace in the page's samples.</summary>
    public string Space { get; init; } = "default";

    /// <summary>The reader's working directory.</summary>
    public string Folder { get; set; } = ".";

    /// <summary>Goes to the first command below a heading.</summary>
    /// <param name="from">Skips the commands before the first that contains this text.</param>
    public PageWalk Open(string section, string from = "")
    {
        _section = section;
        _blocks = new(_commands.Where(each => each.Section == section)
            .GroupBy(each => each.Offset).Select(block => block.ToArray())
            .SkipWhile(block => !TextOf(block).Contains(from, Ordinal)));
        Assert.NotEmpty(_blocks);
        return this;
    }

    /// <summary>Passes over a block that is an alternative to another.</summary>
    public PageWalk Skip()
    {
        _blocks.Dequeue();
        return this;
    }

    /// <summary>Waits until the page's first command, the status, shows the fault with which the section begins.
    /// </summary>
    public Task RecognizeAsync() => RepeatAsync(
        [_commands[0]], [_samples.First(each => DocCommand.SectionAt(page, each.Offset) == _section)], code: 2);

    /// <summary>Runs the next block of commands, which must contain the text.</summary>
    /// <returns>What the terminal shows.</returns>
    public async Task<string> RunAsync(string text, int code = 0)
    {
        DocCommand[] block = Take(text);
        string shown = await shell.RunAsync(ScriptOf(block), code);
        MustShow(block, SamplesOf(block), shown);
        return shown;
    }

    /// <summary>Repeats the next block, for a step in which the page tells the reader to wait.</summary>
    public Task<string> RepeatAsync(string text, int code = 0, Func<string, bool>? until = null)
    {
        DocCommand[] block = Take(text);
        return RepeatAsync(block, SamplesOf(block), code, until);
    }

    /// <summary>Asserts that the test has run each command, and seen each sample, that the table assigns to it.
    /// </summary>
    public void MustBeComplete()
    {
        IEnumerable<DocCommand> samples = _samples.Select(each => new DocCommand(page, each.Text, each.Offset));
        DocCommand[] assigned =
        [
            .. _commands.Concat(samples).Where(each =>
                CommandTable.VerificationOf(each)?.Method == TestContext.Current.TestMethod?.MethodName),
        ];
        Assert.NotEmpty(assigned);
        Assert.DoesNotContain(assigned, each => !_done.Contains(each.Offset));
    }

    private static string TextOf(DocCommand[] block) => string.Join('\n', block.Select(each => each.Text));

    private DocCommand[] Take(string text)
    {
        Assert.True(_blocks.TryDequeue(out DocCommand[]? block), $"\"{_section}\" has no further command.");
        Assert.Contains(text, TextOf(block), Ordinal);
        return block;
    }

    private string ScriptOf(DocCommand[] block) => $"cd {Folder}\n" +
        Placeholders.Aggregate(TextOf(block), (text, each) => text.Replace(each.Key, each.Value, Ordinal));

    private PageSample[] SamplesOf(DocCommand[] block)
    {
        int next = Array.Find(_commands, each => each.Offset > block[0].Offset)?.Offset ?? int.MaxValue;
        return Array.FindAll(_samples, each =>
            each.Offset > block[0].Offset && each.Offset < next && DocCommand.SectionAt(page, each.Offset) == _section);
    }

    private async Task<string> RepeatAsync(
        DocCommand[] block, PageSample[] samples, int code, Func<string, bool>? until = null)
    {
        long start = Stopwatch.GetTimestamp();
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(3));
        while (true)
        {
            (int actual, string shown) = await shell.TryAsync(ScriptOf(block));
            bool isOver = actual == code && until?.Invoke(shown) != false;
            bool isLate = Stopwatch.GetElapsedTime(start) > ScenarioCluster.WaitTimeout;
            if (isLate || (isOver && FindMissingLine(samples, shown) is null))
            {
                Assert.True(isOver, $"{TextOf(block)}\nstill ends with {actual}:\n{shown}");
                MustShow(block, samples, shown);
                return shown;
            }

            await timer.WaitForNextTickAsync();
        }
    }

    private string? FindMissingLine(PageSample[] samples, string shown) => samples
        .Select(each => each.FindMissingLine(shown.Replace(shell.Space, Space, Ordinal)))
        .FirstOrDefault(line => line is not null);

    private void MustShow(DocCommand[] block, PageSample[] samples, string shown)
    {
        if (FindMissingLine(samples, shown) is { } line)
            Assert.Fail($"{page} shows\n{line}\nbut {TextOf(block)} prints\n{shown}");
        _done.UnionWith([block[0].Offset, .. samples.Select(each => each.Offset)]);
    }
}
