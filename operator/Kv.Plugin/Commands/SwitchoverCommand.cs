using System.CommandLine;
using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using Kv.Plugin.Sites;
using static Kv.Plugin.Sites.Switchovers;

namespace Kv.Plugin.Commands;

/// <summary>Moves a cluster to its standby. The two operators decide which site may write, but never talk to each
/// other. So this command copies the request for a seal, and if necessary the key that lifts the seal, from the
/// standby's KvRestore to the source. It also calls off a switchover that takes too long, and hibernates a replaced
/// source that does not stop by itself. The command can be interrupted and run again at any point.</summary>
internal sealed class SwitchoverCommand(ClusterChange source, ClusterChange standby)
{
    /// <summary>How long to wait for the source to stop by itself. In this time, a Job must write the notice into the
    /// source's archive, and the source's archiver must find the notice.</summary>
    private static readonly TimeSpan SelfStopMax = TimeSpan.FromSeconds(45);

    private static readonly Option<bool> CallOff =
        Invocation.Flag("--call-off", "end a switchover that has not promoted yet");

    private static readonly Option<int> Seconds = Invocation.Number(
        "--call-off-after",
        "seconds after which the switchover is called off, unless the standby has matched the seal",
        120);

    public static Subcommand It { get; } = Subcommand.Of(
        "switchover",
        "Moves a cluster to its standby without losing a write",
        [
            Invocation.Cluster, .. OtherSite.Options, CallOff, Seconds, OtherSite.Print, Invocation.Yes,
            Invocation.Minutes, Invocation.Verbose,
        ],
        run => run.Of(OtherSite.Print)
            ? new SwitchoverManifests(run.Change, OtherSite.Of(run)).PrintAsync(run.Of(CallOff))
            : new SwitchoverCommand(run.Change, OtherSite.Of(run)).RunAsync(run.Of(CallOff), run.Of(Seconds)));

    private async Task<int> RunAsync(bool callsOff, int seconds)
    {
        ClusterView from = await source.ReadUnpausedAsync();
        JsonNode? restore = await FindAsync(from);
        if (restore is null && callsOff)
        {
            throw new PluginException(
                $"there is nothing to call off, because no switchover is under way, and {source.Title} is not sealed");
        }

        string entity = restore is null ? await CreateAsync(from) : $"{ClusterView.Restores}/{restore.Name()}";
        string? failure = callsOff ? null : await TrySwitchAsync(entity, TimeSpan.FromSeconds(seconds));
        if (callsOff && restore.Text(RestoreField.Phase) is nameof(RestorePhase.Switching) or nameof(RestorePhase.Done))
        {
            standby.Screen.Line(
                "It is too late to call the switchover off, because the standby's promotion has begun. If the " +
                "promotion does not end, correct the problem that the standby reports below.",
                Tone.Bad);
        }
        else if (callsOff || failure is not null)
        {
            standby.Screen.Line($"{failure} Calling the switchover off.", Tone.Bad);
            await standby.Kubectl.PatchAsync(entity, JsonPaths.Nest(RestoreField.CallOff, true));
        }

        // The stages describe a promotion that goes as planned.
        restore = callsOff || failure is not null
            ? await standby.FollowAsync(entity, RestorePhases.HasEnded, RestoreField.Message)
            : await standby.FollowRestoreAsync(entity, RestorePhases.HasEnded);
        if (restore.Text(RestoreField.UnsealKey) is { Length: > 0 } key)
        {
            await LiftAsync(key, SealOf(restore));
            return callsOff ? 0 : throw new PluginException(failure ?? restore.Text(RestoreField.Message));
        }

        if (restore.Text(RestoreField.Phase) != nameof(RestorePhase.Done))
            throw new PluginException(DescribeFailure(restore, source, standby));
        await FinishAsync(from);
        return callsOff ? throw new PluginException("it was too late to call the switchover off") : 0;
    }

    /// <summary>Finds the KvRestore of an interrupted run, and returns null if there is none. If the source is sealed,
    /// the result is the KvRestore that asked for the seal. Otherwise it is a confirmed KvRestore that still waits for
    /// a seal.</summary>
    private async Task<JsonNode?> FindAsync(ClusterView from)
    {
        JsonNode[] all = await ListAsync(standby);
        return from.IsSealed
            ? await OfSealAsync(from, standby, all)
            : Array.Find(all, each => SourceOf(each) == from.Id && !IsDecided(each) && IsConfirmed(each));
    }

    private async Task<string> CreateAsync(ClusterView from)
    {
        ClusterView to = await standby.ReadUnpausedAsync();
        RequirePair(from, to);
        source.Screen.Line($"From {source.Title} to {standby.Title}", Tone.Strong);
        if (await FindPasswordWarningAsync(source, standby.Kubectl, to) is { } warning)
            source.Screen.Line(warning, Tone.Warning);
        await CopyRevocationsAsync(from, to);
        return $"{ClusterView.Restores}/{(await RestoreInPlace.BeginAsync(standby, Origin(), null)).Name()}";
    }

    /// <summary>Tells the standby which certificates the source has issued and revoked since the last copy.</summary>
    private async Task CopyRevocationsAsync(ClusterView from, ClusterView to)
    {
        var sites = new SiteReader(source.Kubectl, standby.Kubectl with { Namespace = to.Namespace });
        try
        {
            if (await SecretCopies.CompareIssuedCertificatesAsync(sites, from.Name, to.Name) is { } copy)
                await copy.WriteAsync(sites.To);
        }
        catch (PluginException exception)
        {
            // A person who may switch over need not have access to Secrets.
            source.Screen.Line(
                "Warning: The standby may accept certificates that the source has revoked, and refuse those that " +
                $"replaced them, because their list cannot be copied: {exception.Message}",
                Tone.Warning);
        }
    }

    /// <summary>Seals the source, and waits for the standby to decide on its promotion. Returns null once the standby
    /// has decided. Otherwise returns the reason for calling the switchover off.</summary>
    private async Task<string?> TrySwitchAsync(string entity, TimeSpan limit)
    {
        try
        {
            JsonNode restore = await standby.Kubectl.GetAsync(entity);
            if (IsDecided(restore))
                return null;
            source.Screen.Line("If this command is interrupted, run it again, with or without --call-off.");
            await source.AnnotateAsync(Names.Seal, restore.Text(RestoreField.PlanSealRequest));
            ClusterView from = await (source with { Timeout = limit }).FollowAsync(each =>
                each.Status.Text(StatusField.SealId) == SealOf(restore) &&
                each.Status.Text(StatusField.SealStep) != nameof(SealStep.Sealing));
            if (from.Status.Text(StatusField.SealStep) != nameof(SealStep.Sealed))
                return $"The source was not sealed. {from.Status.Text(StatusField.SealMessage)}";
            source.Screen.Line("The source is sealed, and accepts no writes.", Tone.Strong);
            await (standby with { Timeout = limit }).FollowRestoreAsync(entity, IsDecided);
            return null;
        }
        catch (PluginException exception)
        {
            return $"{exception.Message}.";
        }
    }

    private async Task FinishAsync(ClusterView from)
    {
        ClusterView to = await standby.ReadAsync();
        standby.Screen.Line(MoveNotice(to), Tone.Strong);

        // The source must stop, because a sealed cluster still answers reads, and would keep its watchers waiting.
        if (await source.HappensWithinAsync(SelfStopMax, IsStopping))
        {
            source.Screen.Line("The source stops its members, and keeps their volumes.");
        }
        else
        {
            source.Screen.Line("The source does not stop by itself, so this command sets its spec.hibernated.");
            await source.AnnotateAsync(Names.HibernateWithoutSnapshot, "true");
            await source.PatchAsync(JsonPaths.Nest(ClusterField.Hibernated, true));
        }

        await JoiningMembers.AwaitAsync(standby);
        standby.Screen.Line($"To make the old source a standby of {standby.Name}, run:");
        standby.Screen.Command(SiteHints.Command("standby", to, from));
    }

    private async Task LiftAsync(string key, string seal)
    {
        await RequireUnpromotedAsync(source.Title, standby);
        await source.AnnotateAsync(Names.Unseal, key);
        await source.FollowAsync(
            each => each.Status.Text(StatusField.SealStep) is nameof(SealStep.Lifted) or nameof(SealStep.Refused) &&
            each.Status.Items(StatusField.SealCalledOff).Any(id => id.Text() == seal));
        await source.AnnotateAsync(Names.Seal, null);
        source.Screen.Line($"The switchover is called off. {source.Name} accepts writes.", Tone.Good);
    }
}
