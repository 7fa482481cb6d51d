using System.CommandLine;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using Kv.Plugin.Sites;

namespace Kv.Plugin.Commands;

/// <summary>Promotes a standby without the cooperation of its source, and shows the user which steps remain.</summary>
internal static class PromoteCommand
{
    private static readonly TimeSpan MarkMax = TimeSpan.FromSeconds(20);

    private static readonly Option<bool> Force =
        Invocation.Flag("--force", "the source is lost; its last writes may be too");

    private static readonly Option<bool> Drill =
        Invocation.Flag("--drill", "only try the promotion, and leave the source alone");

    public static Subcommand It { get; } = Subcommand.Of(
        "promote",
        "Promotes a standby without its source",
        [Invocation.Cluster, Force, Drill, Invocation.Yes, Invocation.Minutes, Invocation.Verbose],
        RunAsync);

    private static async Task<int> RunAsync(Invocation run)
    {
        if (run.Of(Force) == run.Of(Drill))
        {
            throw new PluginException(
                "pass either --force, if the source is lost, or --drill, to rehearse a promotion. If the source " +
                "still runs, use the command switchover at its site, which loses no write");
        }

        RequireUnpromoted(await run.Change.ReadAsync());
        if (run.Of(Drill))
        {
            await RestoreInPlace.RunAsync(run, Switchovers.Origin(nameof(PromotionMode.Drill)), newRevision: null);
            run.Screen.Line("Keep the source's clients away. After the drill, delete this KvCluster and its PVCs.");
            return 0;
        }

        await RestoreInPlace.CompleteAsync(run, Switchovers.Origin(nameof(PromotionMode.Forced)), newRevision: null);
        ClusterView promoted = await run.Change.FollowAsync(
            each => each.TakesWrites || each.IsAsleep, run.Change.NewProgress().OfRestoredCluster);
        if (promoted.IsAsleep)
        {
            run.Screen.Line($"{run.Name} is promoted. {promoted.HibernationNotice}", Tone.Warning);
            return 0;
        }

        run.Screen.Line($"Move the clients to {run.Name}. They must read everything again.", Tone.Strong);
        await ShowNextStepsAsync(run.Screen, run.Change);
        await JoiningMembers.AwaitAsync(run.Change);
        return 0;
    }

    private static void RequireUnpromoted(ClusterView cluster)
    {
        string status = cluster.StatusCommand;
        if (cluster.Id == "" && cluster.Status.At(StatusField.Recovery) is not null)
            throw new PluginException($"a promotion or restore is under way, and goes on by itself. Run {status}");
        if (cluster.Id == "")
            return;
        throw new PluginException(cluster.Spec.At(SpecField.Standby) is null || cluster.IsOutOfService
            ? $"{cluster.Arguments} is not a standby. Run this command at the site that has the standby"
            : $"{cluster.Name} is not a standby, because it has been promoted already. Run {status}");
    }

    private static async Task ShowNextStepsAsync(Screen screen, ClusterChange change)
    {
        await change.HappensWithinAsync(
            MarkMax, each => each.Condition(ConditionTypes.SourceNotified).Text("status") is "True" or "False");
        ClusterView promoted = await change.ReadAsync();
        if (promoted.Says(ConditionTypes.SourceNotified))
        {
            // The operator's message says whether the notice stops the old source, or only warns it.
            screen.Line(promoted.Condition(ConditionTypes.SourceNotified).Text("message"));
        }
        else
        {
            screen.Line(
                "The old source's archive is not marked yet, so the old source cannot learn that it was replaced. " +
                "If it returns before the operator has written that mark, it takes writes, and you must stop it with " +
                "the command hibernate at its site. The condition SourceNotified shows the operator's attempts.",
                Tone.Warning);
        }

        screen.Line("When the old site is back, list its lost writes, and make the old source a standby:");
        screen.Command($"kubectl kv lost-writes {promoted.Arguments}");
        screen.Command(SiteHints.CommandToBeFollowed(promoted));
    }
}
