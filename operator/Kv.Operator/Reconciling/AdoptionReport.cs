using Kv.Operator.Api;
using Kv.Operator.Planning;

namespace Kv.Operator.Reconciling;

/// <summary>Builds the adoption status: its progress and the remaining original members.</summary>
internal static class AdoptionReport
{
    private const string Adopted = "Adopted";

    public static KvAdoptionStatus? Make(PlanContext scene, KvAdoptionStatus? before)
    {
        if (!scene.Desired.Adopts)
            return null;

        bool isListed = scene.Observed.Members is not null;
        return new KvAdoptionStatus
        {
            Phase = PhaseOf(scene),
            AdoptedAt = scene.Observed.Record.AdoptedAt?.UtcDateTime,
            ForeignMembers = scene.IsAdopting && !isListed
                ? before?.ForeignMembers
                : [.. scene.Others.OrderBy(entry => entry.Id).Select(entry => Describe(scene, entry))],
        };
    }

    public static string PhaseOf(PlanContext scene)
    {
        if (!scene.IsAdopting)
            return Adopted;
        bool isComplete = scene.HasFormed && scene.Ready.Count() >= scene.Desired.Replicas;
        return (isComplete, scene.Desired.IsAdoptionFinal) switch
        {
            (false, _) => "Joining",
            (true, false) => "AwaitingFinalize",
            (true, true) => "Finalizing",
        };
    }

    private static KvForeignMemberStatus Describe(PlanContext scene, MemberEntry entry) => new()
    {
        Id = StatusRecord.FormatId(entry.Id),
        Name = entry.PublishedName,
        PeerUrl = entry.PeerUrl,
        Role = entry.IsLearner ? "Learner" : entry.Id == scene.LeaderId ? "Leader" : "Voter",
        Healthy = scene.IsHealthy(entry),
        Version = scene.AnswerOf(entry)?.Version,
    };
}
