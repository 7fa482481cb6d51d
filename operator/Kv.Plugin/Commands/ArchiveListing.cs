using System.CommandLine;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using Kv.Plugin.Sites;

namespace Kv.Plugin.Commands;

/// <summary>The result of a Job that lists changes from an archive. The lines of the Job's log that are not part of the
/// list are notes, and are written to the standard error.</summary>
/// <param name="ExitCode">The command's exit code, which is 1 if the list may be incomplete.</param>
internal sealed record ArchiveListing(string[] Lines, int ExitCode)
{
    // The number of listed changes is limited, because the list must fit in the pod's log, of which the kubelet keeps
    // 10 MiB.
    private const int ChangesMax = 5000;

    public static Option<int> CreateLimit(int usual) =>
        Invocation.Number("--limit", "how many of the newest changes to list", usual);

    public static string LimitFlag(int limit) => limit is < 1 or > ChangesMax
        ? throw new PluginException($"--limit must be from 1 to {ChangesMax}")
        : $"--limit={limit}";

    public static bool IsJsonList(string line) => line is ['[', .., ']'];

    /// <summary>Runs the Job, and separates the list from the notes in its log.</summary>
    /// <param name="isResult">Whether a line of the log is part of the list.</param>
    /// <param name="earlier">The old source's archive, if the Job reads that archive.</param>
    public static async Task<ArchiveListing> ReadAsync(
        ArchiveJob job, string[] flags, Func<string, bool> isResult, EarlierArchive? earlier = null)
    {
        Screen.Note($"Replaying {earlier?.Title ?? "the archive"} in a Job.");
        JobOutcome outcome = await job.RunAsync(flags, each => LinesOf(each).Any(isResult));
        if (outcome.Failure is { } failure)
            throw new PluginException(earlier?.Explain(failure) ?? $"the Job has failed: {failure}");

        string[] lines = LinesOf(outcome.Log);
        foreach (string note in lines.Where(each => !isResult(each)))
            Screen.Note(note);

        // The command explains its own failures, which have the code 1, but it cannot explain why it was killed.
        if (outcome.ExitCode > 1)
            Screen.Note($"The Job has ended with exit code {outcome.ExitCode}, so the list may be incomplete.");
        else if (outcome.ExitCode is null)
            Screen.Note("The Job's pod has failed without an exit code, so the list may be incomplete.");
        return new ArchiveListing([.. lines.Where(isResult)], outcome.ExitCode == 0 ? 0 : 1);
    }

    private static string[] LinesOf(string log) =>
        log.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
}
