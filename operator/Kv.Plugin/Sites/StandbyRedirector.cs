using System.Text.Json.Nodes;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

/// <summary>Carries out a <see cref="Redirection"/>, and waits until the standby has data of the named source.
/// </summary>
internal sealed class StandbyRedirector(ClusterChange source, ClusterChange standby, StandbyPlan plan)
{
    /// <summary>How long the source's status may take to name the timeline that began with a restore.</summary>
    private static readonly TimeSpan NewTimelineMax = TimeSpan.FromSeconds(90);

    /// <summary>How long to wait for the operator to set the standby's volume aside. The wait needs a limit because an
    /// operator that is down never does that.</summary>
    private static readonly TimeSpan SetAsideMax = TimeSpan.FromMinutes(5);

    private long? HeldTimeline => plan.Target.Status.Number(StatusField.StandbyTimeline);

    /// <summary>Returns null once the standby follows the source, and otherwise the condition that says why it does
    /// not.</summary>
    public async Task<JsonNode?> RunAsync(Redirection redirection)
    {
        // The source is read again, because it reports an earlier life and its timeline only once its archive is ready.
        if (redirection.Way == RedirectionWay.InPlace)
            await source.HappensWithinAsync(NewTimelineMax, each => TimelineOf(each) != HeldTimeline, _ => Awaited);
        ClusterView present = await source.ReadAsync();
        Redirection.RefuseEmptySource(present, plan.Target);
        long? timeline = TimelineOf(present);

        if (redirection.Way == RedirectionWay.WithoutData)
        {
            await PatchAsync(timeline, setsAside: false);
            return await ConditionWait.ForTimelineAsync(standby, present.Id, timeline, endsOnRefusal: false);
        }

        if (redirection.Way == RedirectionWay.InPlace && timeline > HeldTimeline)
        {
            await PatchAsync(timeline, setsAside: false);
            JsonNode? unmet = await ConditionWait.ForTimelineAsync(standby, present.Id, timeline, endsOnRefusal: true);
            if (!Redirection.IsRefusal(unmet.Text("reason")))
                return unmet;
            standby.Screen.Line(
                $"The standby cannot tell that timeline {timeline} continues its data, so its volume is set aside.");
        }

        return await BeginAgainAsync(present.Id, timeline);
    }

    private static string Awaited => "Waiting for the source to report its new timeline.";

    private static long? TimelineOf(ClusterView cluster) => cluster.Status.Number(StatusField.ArchiveTimeline);

    private static int OldVolumeCount(ClusterView cluster) => cluster.Status.Items(StatusField.OldVolumes).Length;

    private async Task<JsonNode?> BeginAgainAsync(string sourceId, long? timeline)
    {
        string held = plan.Target.SourceId;
        await PatchAsync(timeline, setsAside: true);
        bool isSetAside = await standby.HappensWithinAsync(
            SetAsideMax,
            each => each.SourceId != held || OldVolumeCount(each) > OldVolumeCount(plan.Target),
            _ => "Waiting for the operator to set the standby's volume aside.");
        if (!isSetAside)
        {
            throw new PluginException(
                $"{standby.Title} has not set its volume aside yet. " +
                $"Run kubectl kv status {plan.Target.Arguments}, and then this command again");
        }

        JsonNode? unmet = await ConditionWait.ForTimelineAsync(standby, sourceId, timeline, endsOnRefusal: false);

        // If the source has kept its ID, the request would also match the data on the new volume, so it is taken back.
        if (unmet is null && held == sourceId)
            await standby.PatchAsync(JsonPaths.Nest(ClusterField.StandbySetAside, null));
        return unmet;
    }

    private Task PatchAsync(long? timeline, bool setsAside)
    {
        JsonObject patch = plan.Patch;
        patch.SetAt(ClusterField.StandbyTimeline, timeline);
        if (setsAside)
            patch.SetAt(ClusterField.StandbySetAside, plan.Target.SourceId);
        return standby.PatchAsync(patch);
    }
}
