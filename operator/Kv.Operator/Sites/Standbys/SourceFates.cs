using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Sites.Standbys;

/// <summary>Tells the user what has become of the source cluster whose data a standby holds, and what to do about it.
/// </summary>
internal static class SourceFates
{
    /// <summary>Returns the reason and the message for the condition Following, or null if the source goes on with the
    /// timeline that the standby replays, or is only silent.</summary>
    public static Assessment? Assess(StandbyStatus report)
    {
        string source = $"The source {report.ClusterId}";
        string present = $"the cluster {report.Fate?.ClusterId}, in timeline {report.Fate?.Timeline} of its archive";
        string followAgain = "To follow the source again, run kubectl kv standby for it, or set " +
            $"spec.standby.timeline to {report.Fate?.Timeline}.";
        return report.Fate?.Kind switch
        {
            null => null,
            FateKind.Restored => Assessment.False(
                Reasons.SourceRestored,
                $"{source} was restored, and goes on as {present}. The standby still holds the data from before " +
                $"the restore. {followAgain}"),
            FateKind.Rebuilt => Assessment.False(
                Reasons.SourceRebuilt,
                $"{source} was rebuilt, and goes on as {present}. The standby lacks all writes since then. " +
                followAgain),
            FateKind.Replaced => Assessment.False(
                Reasons.SourceReplaced,
                $"{source} was replaced, and {SuccessorIn(report.Fate)} has taken over. Promoting this standby " +
                "would make a second writer. To follow the new site, run kubectl kv standby for that site."),
            FateKind.StartedEmpty => Assessment.False(
                Reasons.OtherCluster,
                $"{source} was installed again without its data, as {present}. The standby still has that data. " +
                $"Either restore timeline {report.Timeline} at the source, or promote the standby."),
            _ => Assessment.False(
                Reasons.OtherCluster,
                $"{source} has stopped, and its place was taken by {present}. The archive does not say whether " +
                "that cluster has the source's data. If it serves, promoting this standby may make a second writer."),
        };
    }

    /// <summary>Returns why the standby is not ready to be promoted although its data is sound, or null if nothing of
    /// that kind is known. The data is then out of date, because another cluster has gone on from it.</summary>
    public static Assessment? FindOutdatedData(StandbyStatus report)
    {
        if (report.Fate?.Kind is FateKind.Restored or FateKind.Rebuilt or FateKind.Replaced)
            return Assess(report);

        // A standby that finds a later timeline of its source, but cannot tell the source's fate, reports this state.
        return report.State == StandbyState.SourceRestored
            ? Assessment.False(Reasons.SourceRestored, "The standby holds data from before its source was restored.")
            : null;
    }

    private static string SuccessorIn(SourceFate fate) =>
        fate.ClusterId is { } id ? $"the cluster {id}" : "a promoted standby";
}
