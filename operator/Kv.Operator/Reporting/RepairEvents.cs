using Kv.Operator.Api;

namespace Kv.Operator.Reporting;

/// <summary>Publishes one event for each repair that a member has made by itself.</summary>
internal static class RepairEvents
{
    public static void Publish(KvClusterStatus? before, V1KvCluster written, IClusterEvents events)
    {
        foreach (KvMemberStatus member in written.Status.Members ?? [])
        {
            DateTime? known = before?.Members?.FirstOrDefault(each => each.Name == member.Name)?.RepairedAt;
            if (member.RepairedAt is not { } time || time == known)
                continue;
            string text = $"{member.Name} repaired its damaged database or log at {time:u}. " +
                "Read its log, and check its disk and its node's memory.";
            events.Publish(written, isWarning: true, EventReasons.MemberRepaired, text);
        }
    }
}
