using System.Numerics;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Writes what a pass has seen of each member into status.members, and counts the members.</summary>
internal static class MemberStatusReport
{
    /// <summary>A member with a small database checks it for damage every few minutes. The status shows the time of a
    /// new check only if it is this much later than the time shown, so that the checks do not cause constant writes of
    /// the status.</summary>
    private static readonly TimeSpan CheckTimePrecision = TimeSpan.FromHours(1);

    /// <summary>Writes what this reconcile pass has seen of each member into status.members, and sets the status's
    /// replica counts and its leader.</summary>
    /// <param name="status">A status that already has an entry for each member of the record.</param>
    /// <param name="isLockedOut">Whether the members deny the operator access. Their health is then taken from their
    /// pods, and the rest of their entries stays as it was.</param>
    public static void Write(KvClusterStatus status, PlanContext context, Observation observation, bool isLockedOut)
    {
        foreach (KvMemberStatus line in status.Members!)
        {
            MemberContext member = context.Members.First(each => each.Name == line.Name);
            if (isLockedOut)
                line.Healthy = LockOut.HasReadyPod(member);
            else
                Describe(line, member, context, observation);
        }

        status.Replicas = context.StayingCount;
        status.ReadyReplicas =
            context.Members.Count(member => (member.IsHealthy || isLockedOut) && member.Pod?.ReadySince is not null);
        status.Leader = context.Members.FirstOrDefault(member => member.IsLeader)?.Name;
    }

    /// <summary>Fills a member's entry in status.members with what this reconcile pass has seen: its ID, health, role,
    /// alarms, node and zone, and how far it lags behind.</summary>
    private static void Describe(
        KvMemberStatus line, MemberContext member, PlanContext context, Observation observation)
    {
        if (member.Entry is { } entry)
            line.Id = RecordConverter.FormatId(entry.Id);
        line.Healthy = member.IsHealthy;
        line.Role = RoleOf(member);
        line.Alarms = AlarmsOf(member, observation);
        line.Node = observation.Pods.FirstOrDefault(pod => pod.Name() == line.Name)?.Spec.NodeName;
        line.Zone = member.Pod is { Zone.Length: > 0 } placed ? placed.Zone : null;
        line.Lag = RoughLagOf(member, context);

        // The Raft index changes with every write, so the status shows it only while the cluster has no quorum.
        line.RaftIndex = context.Quorum.Holds ? null : (long?)member.Answer?.RaftIndex;
        if (member.Answer is { } answer)
            CopyAnswer(line, answer);
    }

    /// <summary>Copies what a member has reported about itself into its entry in status.members: its version, the size
    /// of its database, and the results of its checks for damage. Small changes of the sizes and of the last check's
    /// time are left out, so that they do not cause constant writes of the status.</summary>
    private static void CopyAnswer(KvMemberStatus line, ObservedMemberStatus answer)
    {
        line.Version = answer.Version;
        line.Release = answer.Release.Length > 0 ? answer.Release : null;
        line.DbSize = Roughly(line.DbSize, answer.StoreBytes);
        line.DbSizeInUse = Roughly(line.DbSizeInUse, answer.StoreInUseBytes);
        line.RepairedAt = answer.RepairedAt?.UtcDateTime ?? line.RepairedAt;
        line.DamagedFile = answer.DamagedFile;
        if (answer.CheckedAt?.UtcDateTime is not { } checkedAt)
            return;

        bool isShownTimeClose = line.CheckedAt is { } shown && (checkedAt - shown).Duration() < CheckTimePrecision;
        if (!isShownTimeClose)
            line.CheckedAt = checkedAt;
    }

    /// <summary>Names a member's Raft role for the status. The role is None if the member is not known to be in the
    /// member list.</summary>
    private static string RoleOf(MemberContext member) => member switch
    {
        { IsLeader: true } => "Leader",
        { IsVoter: true } => "Voter",
        { IsLearner: true } => "Learner",
        _ => "None",
    };

    /// <summary>Returns the number of Raft log entries by which a member is behind, rounded up to a power of two so
    /// that the status rarely changes. Returns null if the member keeps up or has not answered.</summary>
    private static long? RoughLagOf(MemberContext member, PlanContext context)
    {
        long lag = member.Answer is null ? 0 : (long)context.LagOf(member.Answer);
        return lag > (long)PlanContext.LagMax ? (long)BitOperations.RoundUpToPowerOf2((ulong)lag) : null;
    }

    /// <summary>Returns the kinds of the etcd alarms that are raised for a member, sorted for the status; null if there
    /// are none.</summary>
    private static string[]? AlarmsOf(MemberContext member, Observation observation)
    {
        string[] alarms =
        [
            .. observation.Observed.Alarms.Where(alarm => alarm.MemberId == member.Entry?.Id)
                .Select(alarm => alarm.Kind.ToString()).Distinct().Order(StringComparer.Ordinal),
        ];
        return alarms.Length > 0 ? alarms : null;
    }

    /// <summary>Returns the size to show in the status. The size that is already shown stays while the measured size is
    /// within 10% or 64 KiB of it, so that the clients' writes do not cause constant writes of the status.</summary>
    private static long Roughly(long? shown, long measured) =>
        shown is { } old && Math.Abs(measured - old) <= Math.Max(old / 10, 64 * 1024) ? old : measured;
}
