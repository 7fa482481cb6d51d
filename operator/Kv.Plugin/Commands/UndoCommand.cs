using System.CommandLine;
using Kv.Plugin.Clusters;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using Kv.Plugin.Sites;
using static Kv.Plugin.Commands.Invocation;

namespace Kv.Plugin.Commands;

/// <summary>Runs <c>archive undo</c> in two Jobs. The first Job lists the changes, and after the user's confirmation
/// the second Job writes them. If a promoted cluster's own archive lacks the moment, both Jobs read the archive of its
/// old source instead.</summary>
internal static class UndoCommand
{
    private const int ExitConflicts = 3;

    private static readonly Option<string?> Prefix =
        Text("--prefix", "the prefix of the keys to revert, or of the API server if several have the namespace");

    private static readonly Option<string?> Space =
        Text("--kubernetes-namespace", "bring back this namespace, by default as it was before its deletion");

    private static readonly Option<bool> NamesAll = Flag("--verbose", "name each object of the namespace");

    private static readonly Option<string?> Match = Text("--match", "only keys that contain this regular expression");
    private static readonly Option<bool> Deletes = Flag("--delete-new", "also delete keys that were created later");
    private static readonly Option<bool> Prints = Flag("--print", "only print the Job that lists the changes");

    public static Subcommand It { get; } = Subcommand.Of(
        "undo",
        "Gives the keys of a prefix their earlier values, and keeps all other writes",
        [Cluster, Prefix, Space, .. ArchiveMoment.Options, Match, Deletes, NamesAll, Prints, Yes, Minutes],
        RunAsync);

    private static async Task<int> RunAsync(Invocation run)
    {
        ArchiveMoment moment = ArchiveMoment.Read(run) ?? ArchiveMoment.OfTimeline(run);
        string[] flags = [.. SelectKeys(run), .. moment.Flags];
        if (moment.IsLatest && (run.Of(Space) is null || ArchiveMoment.Read(run) is not null))
            throw new PluginException("name a time or a revision with --to, or a key with --before-deletion-of");
        ArchiveJob job = await ArchiveJob.PrepareAsync(run, "undo");
        if (!run.Of(Prints))
            return await UndoAsync(run, job, flags, moment);
        run.Screen.Raw(job.Build(flags).ToString());
        return 0;
    }

    private static string[] SelectKeys(Invocation run) => (run.Of(Space), run.Of(Prefix)) switch
    {
        (null, null) => throw new PluginException("name the keys with --prefix or --kubernetes-namespace"),
        (null, var prefix) =>
            [$"--prefix={prefix}", $"--match={run.Of(Match) ?? "^"}", $"--delete-new={run.Of(Deletes)}"],
        _ when run.Of(Match) is not null || run.Of(Deletes) => throw new PluginException(
            "--kubernetes-namespace selects the keys and deletes none, so it takes neither --match nor --delete-new"),
        (var space, null) => [$"--kubernetes-namespace={space}", $"--verbose={run.Of(NamesAll)}"],
        var (space, prefix) =>
            [$"--kubernetes-namespace={space}", $"--verbose={run.Of(NamesAll)}", $"--prefix={prefix}"],
    };

    private static async Task<int> UndoAsync(Invocation run, ArchiveJob job, string[] flags, ArchiveMoment moment)
    {
        run.Screen.Line("Replaying the archive in a Job. The cluster does not change yet.");
        (UndoOutput listing, JobError? failure) = await RunJobAsync(job, flags);
        if (failure is { MayBeInOlderArchive: true } && ChooseEarlier(job.Cluster, failure) is { } earlier)
        {
            run.Screen.Line($"The archive of {run.Name} lacks that moment. Replaying {earlier.Title} in a Job.");
            job = await ArchiveJob.PrepareAsync(run, "undo", earlier);
            (listing, failure) = await RunJobAsync(job, flags);
            if (failure is not null)
                throw new PluginException($"nothing was written, because {earlier.Explain(failure)}");

            // An image of this release gives the same warning itself.
            if (moment.DeletedKey is not null && listing.Point.Text("warning") == "")
                run.Screen.Line(ArchiveMoment.EarlierDeletionWarning, Tone.Warning);
        }

        if (failure is not null)
            throw new PluginException($"the Job has failed, and has written nothing: {failure}");
        if (listing.Point is { } point)
        {
            if (point.Text("warning") is { Length: > 0 } warning)
                run.Screen.Line(warning, Tone.Bad);
            run.Screen.Line(
                $"Compared with revision {point.Text("revision")} of timeline {point.Text("timeline")}, as of " +
                $"{Screen.Moment(point.Time("time"))}:");
        }

        Show(run.Screen, listing.Lines);
        bool hasWrites = listing.Has("create", "update", "delete");
        run.Screen.Line($"{(hasWrites ? "To do" : "Nothing to write")}: {listing.Counts}");
        if (!hasWrites)
            return 0;
        if (listing.Has("update", "delete"))
            run.Screen.Line("The present values of the keys marked update or delete will be lost.", Tone.Bad);
        await run.Change.ConfirmAsync();

        (UndoOutput result, failure) = await RunJobAsync(job, [.. flags, $"--apply={listing.ComparedRevision}"]);
        if (failure is not null)
        {
            throw new PluginException(
                $"the Job has failed, perhaps after it wrote some keys: {failure}. Run the undo again");
        }

        Show(run.Screen, result.Lines.Except(listing.Lines));
        run.Screen.Line($"The undo is done: {result.Counts}");
        return result.Has("conflict", "too-large", "vanished") ? ExitConflicts : 0;
    }

    /// <summary>Returns the archive to try after the cluster's own archive has turned out to lack the moment. Returns
    /// null if the cluster was never promoted, and throws if the user must act before a Job can read that archive.
    /// </summary>
    private static EarlierArchive? ChooseEarlier(ClusterView cluster, JobError failure)
    {
        string missing = $"nothing was written, because the archive lacks the moment: {failure.Text.TrimEnd('.')}.";
        if (EarlierArchive.AdviceIfUnnamed(cluster) is { } advice)
            throw new PluginException($"{missing} {advice}");
        return EarlierArchive.Of(cluster);
    }

    private static async Task<(UndoOutput Output, JobError? Failure)> RunJobAsync(ArchiveJob job, string[] flags)
    {
        (string log, JobError? failure) = await job.RunAsync(flags, each => new UndoOutput(each).IsComplete);
        return (new UndoOutput(log), failure);
    }

    private static void Show(Screen screen, IEnumerable<string> lines)
    {
        foreach (string line in lines)
            screen.Line(line);
    }
}
