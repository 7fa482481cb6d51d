using Kv.Operator.Api;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Publishes one warning when a member reports a damaged file that it cannot repair, and one when a member has
/// repaired its own database or log.</summary>
internal static class RepairEvents
{
    /// <summary>Publishes a warning event for each member that has newly reported a damaged file, or a repair of its
    /// own files. Comparing the old status with the one just written makes each report cause only one event.</summary>
    public static void Publish(KvClusterStatus? before, V1KvCluster written, IClusterEvents events)
    {
        foreach (KvMemberStatus member in written.Status.Members ?? [])
        {
            KvMemberStatus? known = before?.Members?.FirstOrDefault(each => each.Name == member.Name);
            if (member.DamagedFile is { } file && file != known?.DamagedFile)
            {
                string advice = $"The {file} of {member.Name} is damaged or gone. " +
                    "Take a snapshot, and delete its PVC, so that the operator replaces the member.";
                events.Publish(written, isWarning: true, EventReasons.FileDamaged, advice);
            }

            if (member.RepairedAt is not { } time || time == known?.RepairedAt)
                continue;
            string text = $"{member.Name} repaired its damaged database or log at {time:u}. " +
                "Read its log, and check its disk and its node's memory.";
            events.Publish(written, isWarning: true, EventReasons.MemberRepaired, text);
        }
    }
}
