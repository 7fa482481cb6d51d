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
    /// <summary>The snapshot or archive from which the cluster's first member is restored; null if the first member
    /// restores nothing, or if that backup cannot be read.</summary>
    public RestoreSource? Snapshot { get; init; }

    public IReadOnlyList<V1PersistentVolumeClaim> LogClaims { get; init; } = [];

    /// <summary>The time at which the first of the cluster's certificates expires; null if no certificate was read.
    /// </summary>
    public DateTimeOffset? CertificatesEndAt { get; init; }

    /// <summary>The description of the current step of a CA rotation. It is empty if no rotation is in progress, and
    /// null if the CA was not read.</summary>
    public string? AuthorityRotation { get; init; }

    /// <summary>The annotation's value that ends the rotation's wait for clients; null if it waits for none.</summary>
    public string? AuthorityRotationOverride { get; init; }

    /// <summary>The clients that a CA rotation waits for, each as its address and pod.</summary>
    public IReadOnlyList<string> OldCertificateUsers { get; init; } = [];

    /// <summary>The problem to report if the operator has recently replaced a lost CA with a new one; otherwise null.
    /// </summary>
    public Assessment? AuthorityLoss { get; init; }

    /// <summary>Why the operator could not connect to a member in this pass, by the member's name.</summary>
    public IReadOnlyDictionary<string, ConnectionFailure> ConnectionFailures { get; init; } =
        new Dictionary<string, ConnectionFailure>();

    /// <summary>The message for the status if the members deny the operator access, with the error and its cure;
    /// otherwise null.</summary>
    public string? Denial { get; init; }

    /// <summary>Whether the members serve their clients although the operator can learn nothing from any member,
    /// because the operator is denied access.</summary>
    public bool IsLockedOut { get; init; }

    /// <summary>Whether the members require authentication; null if no member could say.</summary>
    public bool? IsAuthEnabled { get; init; }

    /// <summary>The problems that neither affect the plan nor make the cluster degraded, such as a full prefix.
    /// </summary>
    public IReadOnlyList<Assessment> OtherProblems { get; init; } = [];

    /// <summary>When the cluster's newest verified KvSnapshot was completed; null if there is none.</summary>
    public DateTime? NewestSnapshot { get; init; }

    public Observation With(IEnumerable<Assessment> problems) =>
        this with { OtherProblems = [.. OtherProblems, .. problems] };

    public MemberEndpoint? EndpointOf(string member) => Endpoints.FirstOrDefault(each => each.Member == member);

    /// <summary>Returns the endpoint to which the operator sends changes: that of a member that reaches a quorum,
    /// preferably the leader. Returns null if no member reaches a quorum.</summary>
    /// <param name="isOwn">Whether to leave out the members of an etcd cluster that is being adopted. Their names begin
    /// with a tilde.</param>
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
