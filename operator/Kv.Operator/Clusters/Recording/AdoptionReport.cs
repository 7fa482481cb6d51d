using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Builds status.adoption, which shows how far the adoption of an etcd cluster has come, and which of etcd's
/// members remain.</summary>
internal static class AdoptionReport
{
    public const string Joining = "Joining";

    private const string Adopted = "Adopted";

    /// <summary>Builds status.adoption. Returns null if the cluster adopts none, and never has.</summary>
    /// <param name="before">The entry that the status has now.</param>
    public static KvAdoptionStatus? Make(PlanContext context, KvAdoptionStatus? before)
    {
        if (!context.Desired.Adopts)
            return null;

        // Without a member list, the operator cannot tell which of etcd's members remain, so it keeps the last list.
        bool isListed = context.Observed.Members is not null;
        return new KvAdoptionStatus
        {
            Phase = PhaseOf(context),
            Obstacles = context.Observed.Source is { Problems: [_, ..] all } ? [.. all] : null,
            NamespaceOnly = context.Observed.Source is { IsNamespaceOnly: true } ? true : before?.NamespaceOnly,
            AdoptedAt = context.Observed.Record.AdoptedAt?.UtcDateTime,
            ForeignMembers = context.IsAdopting && !isListed
                ? before?.ForeignMembers
                : [.. context.Others.OrderBy(entry => entry.Id).Select(entry => Describe(context, entry))],
        };
    }

    /// <summary>Names the phase of taking over a running etcd cluster, for the status. First the operator's members
    /// join. Then the operator waits for the user's permission (spec.bootstrap.fromEtcd.finalize), and finally it
    /// removes etcd's original members.</summary>
    public static string PhaseOf(PlanContext context)
    {
        if (!context.IsAdopting)
            return Adopted;
        bool isComplete = context.HasFormed && context.Ready.Count() >= context.Desired.Replicas;
        return (isComplete, context.Desired.IsAdoptionFinal) switch
        {
            (false, _) => Joining,
            (true, false) => "AwaitingFinalize",
            (true, true) => "Finalizing",
        };
    }

    private static string RoleOf(PlanContext context, MemberEntry entry)
    {
        if (entry.IsLearner)
            return "Learner";
        return entry.Id == context.LeaderId ? "Leader" : "Voter";
    }

    /// <summary>Describes for the status one of the original members of the etcd cluster that the operator is taking
    /// over.</summary>
    private static KvForeignMemberStatus Describe(PlanContext context, MemberEntry entry) => new()
    {
        Id = RecordConverter.FormatId(entry.Id),
        Name = entry.PublishedName,
        PeerUrl = entry.PeerUrl,
        Role = RoleOf(context, entry),
        Healthy = context.IsHealthy(entry),
        Version = context.AnswerOf(entry)?.Version,
    };
}
