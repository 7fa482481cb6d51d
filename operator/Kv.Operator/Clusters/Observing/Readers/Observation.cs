using k8s.Models;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>One observation of a cluster: the planner's model and the Kubernetes objects it was built from.</summary>
public sealed record Observation(
    IReadOnlyList<V1Pod> Pods,
    IReadOnlyList<V1PersistentVolumeClaim> Volumes,
    IReadOnlyList<MemberEndpoint> Endpoints,
    ObservedCluster Observed)
{
    /// <summary>The snapshot from which the first member is restored; null if it starts empty.</summary>
    public RestoreSource? Snapshot { get; init; }

    public IReadOnlyList<V1PersistentVolumeClaim> LogClaims { get; init; } = [];

    /// <summary>The earliest certificate expiry; null if unknown.</summary>
    public DateTimeOffset? CertificatesEndAt { get; init; }

    /// <summary>The step of a CA rotation; empty if there is none, null if that is not known.</summary>
    public string? AuthorityRotation { get; init; }

    /// <summary>Null unless the CA recently replaced a lost one.</summary>
    public Assessment? AuthorityLoss { get; init; }

    /// <summary>Why members did not respond, by name.</summary>
    public IReadOnlyDictionary<string, ConnectionFailure> ConnectionFailures { get; init; } =
        new Dictionary<string, ConnectionFailure>();

    /// <summary>Why the cluster refuses the operator, and what to do; null if it does not.</summary>
    public string? Denial { get; init; }

    /// <summary>Null if no member could say.</summary>
    public bool? IsAuthEnabled { get; init; }

    public MemberEndpoint? EndpointOf(string member) => Endpoints.FirstOrDefault(each => each.Member == member);

    /// <summary>The endpoint to send changes to: a member that reaches a quorum, preferably the leader.</summary>
    /// <param name="isOwn">Leaves out the members of an etcd that is being adopted.</param>
    public MemberEndpoint? PreferredEndpoint(bool isOwn = false)
    {
        ObservedMemberStatus? answer = Observed.Answers
            .Where(answer => answer.ServesReads && EndpointOf(answer.Member) is not null)
            .Where(answer => !isOwn || !answer.Member.StartsWith('~'))
            .OrderByDescending(answer => answer.LeaderId == answer.Id)
            .FirstOrDefault();
        return answer is null ? null : EndpointOf(answer.Member);
    }
}
