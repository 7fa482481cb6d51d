using System.Collections.Concurrent;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Adoption;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Members;

namespace Kv.Operator.Clusters.Observing;

/// <summary>Asks the members of a cluster for their state. Each reconcile pass uses a new instance.</summary>
internal sealed class MemberPoller(IKubernetesClient client, IMemberClient calls, TimeProvider clock)
{
    private readonly ConcurrentDictionary<string, ConnectionFailure> _failures = new();

    /// <summary>Why the operator could not connect to a member in this pass, by the member's name.</summary>
    public IReadOnlyDictionary<string, ConnectionFailure> Failures => _failures;

    /// <summary>Asks all of a cluster's members for their status and their member list. While the operator takes over a
    /// running etcd cluster, the original members of that cluster are asked too.</summary>
    /// <param name="record">The operator's earlier decisions from the KvCluster's status, including the cluster's
    /// ID.</param>
    /// <param name="trust">The CA and the client certificate for calls to the members; null if there are none.</param>
    /// <param name="access">Holds the operator's user name and password for this cluster.</param>
    public async Task<MemberPoll> PollAsync(
        ClusterLayout layout,
        DesiredCluster desired,
        ClusterRecord record,
        IReadOnlyList<V1Pod> pods,
        TlsCredentials? trust,
        OperatorLogin access,
        CancellationToken token)
    {
        // The members of a cluster that is being deleted are not asked, because the deletion must not depend on them.
        MemberEndpoint[] all = desired.IsDeleting ? [] : await FindEndpointsAsync(layout, pods, trust, access, token);

        // During a restore, the successor is the first member of the restored cluster. It runs beside the old members
        // with another cluster ID, so the caller asks it separately.
        MemberEndpoint? successor = all.FirstOrDefault(each => each.Member == record.Recovery?.Successor());
        MemberEndpoint[] endpoints = [.. all.Where(each => each != successor)];

        (MemberReport[] reports, string? denial) = await AskAllAsync(endpoints, record.ClusterId, token);
        SourceObservation? source =
            await new AdoptionSourceReader(client, calls, access).LookAsync(layout, desired, record, reports, token);
        if (source is not null)
        {
            endpoints = [.. endpoints, .. source.Endpoints];
            reports = [.. reports, .. source.Reports];
        }

        return new MemberPoll(endpoints, reports) { Denial = denial, Successor = successor, Source = source?.Observed };
    }

    /// <summary>Lists the cluster's alarms. That call passes through the Raft log, so it is made only if a member has
    /// reported an alarm and a member has a quorum.</summary>
    public async Task<IReadOnlyList<ObservedAlarm>> ListAlarmsAsync(MemberPoll poll, CancellationToken token)
    {
        MemberReport? serving = poll.Reports.FirstOrDefault(report => report.Members is not null);
        if (serving is null || !poll.Reports.Any(report => report.HasAlarms))
            return [];

        MemberEndpoint endpoint = poll.Endpoints.First(each => each.Member == serving.Answer.Member);
        return await calls.ListAlarmsAsync(endpoint, token);
    }

    /// <summary>Asks for the status of a restored cluster's first member (the successor). That member runs beside the
    /// old members during a restore, and the operator switches to it only once it serves.</summary>
    /// <returns>The member's status, which is null unless the member serves as the only member of a new cluster, and
    /// the error if the member has denied the operator access.</returns>
    public async Task<(ObservedMemberStatus? Status, string? Denial)> AskSuccessorAsync(
        ClusterLayout layout, MemberEndpoint successor, ulong oldClusterId, CancellationToken token)
    {
        // An authentication token names an index of one cluster's log. The restored cluster's member gets a login of
        // its own, so that neither the old nor the restored cluster is sent the other's token.
        if (successor.Login is { } shared)
        {
            (string user, string password) = shared.Credentials;
            successor = successor with { Login = new MemberLogin(user, password) { Spares = shared.Spares } };
        }

        (MemberReport? report, string? denial) = await AskAsync(successor, token);
        if (report is not { Answer.ServesReads: true, Members: [{ } onlyMember] })
            return (null, denial);

        bool isItself = layout.MemberAt(onlyMember.PeerUrl) == successor.Member;
        bool isNewCluster = report.Answer.ClusterId != oldClusterId;
        return (isItself && isNewCluster ? report.Answer : null, denial);
    }

    /// <summary>Returns the address and the credentials for calling each member's pod that has an IP address. The
    /// operator's password is first read again from its Secret, if that is due.</summary>
    /// <param name="trust">The CA and the client certificate for calls to the members; null if there are none.</param>
    /// <param name="access">Holds the operator's user name and password for this cluster.</param>
    private async Task<MemberEndpoint[]> FindEndpointsAsync(
        ClusterLayout layout,
        IEnumerable<V1Pod> pods,
        TlsCredentials? trust,
        OperatorLogin access,
        CancellationToken token)
    {
        await access.RefreshAsync(client, layout, clock.GetUtcNow(), token);
        bool usesTls = layout.TlsState.Client.UsesTls;
        if (usesTls && trust is null)
            return []; // The operator cannot ask a member that uses TLS without the certificates.
        return [.. pods.Where(pod => CanBeAsked(pod, layout)).Select(ToEndpoint)];

        MemberEndpoint ToEndpoint(V1Pod pod)
        {
            Uri url = new UriBuilder(layout.ClientScheme, pod.Status.PodIP, ClusterLayout.ClientPort).Uri;
            return new MemberEndpoint(pod.Name(), url, layout.HostOf(pod.Name()))
            {
                Trust = usesTls ? trust : null,
                Login = access.Login,
            };
        }
    }

    /// <summary>Whether a pod runs a member of this cluster, and has an IP address at which the operator can ask for
    /// that member's status.</summary>
    private static bool CanBeAsked(V1Pod pod, ClusterLayout layout)
    {
        // A pod with the annotation Inspects runs no member. It only reports which data a volume holds.
        bool isMemberPod =
            pod.GetAnnotation(Names.ClusterUid) == layout.Uid && pod.GetAnnotation(Names.Inspects) is null;
        if (!isMemberPod || string.IsNullOrEmpty(pod.Status.PodIP))
            return false;

        // The pod of a replaced member may stay terminating forever, so a terminating pod is asked only while the
        // status still lists its member.
        return pod.DeletionTimestamp() is null ||
            layout.Cluster.Status?.Members?.Any(member => member.Name == pod.Name()) == true;
    }

    /// <summary>Asks all members at once, and drops the reports that come from another cluster. The IP address of a
    /// deleted pod may now belong to another cluster's member, whose member list would make our members appear removed.
    /// </summary>
    /// <param name="clusterId">The ID of our cluster, or 0 if it is not known yet.</param>
    private async Task<(MemberReport[] Reports, string? Denial)> AskAllAsync(
        MemberEndpoint[] endpoints, ulong clusterId, CancellationToken token)
    {
        (MemberReport? Report, string? Denial)[] answers =
            await Task.WhenAll(endpoints.Select(each => AskAsync(each, token)));
        MemberReport[] reports =
        [
            .. answers.Select(each => each.Report).OfType<MemberReport>()
                .Where(report => clusterId == 0 || report.Answer.ClusterId == clusterId),
        ];

        // A call that was denied outright does not show which cluster has denied it. Such a denial counts only if no
        // member of our cluster has given the member list.
        bool hasMemberList = reports.Any(report => report.Members is not null);
        IEnumerable<string?> denials = hasMemberList
            ? reports.Select(report => report.Denial)
            : answers.Select(each => each.Denial);
        return (reports, denials.FirstOrDefault(each => each is not null));
    }

    /// <summary>Asks one member for its status and its member list. If the connection fails, the cause is noted in
    /// <see cref="Failures"/>, so that the KvCluster's status can report it.</summary>
    /// <returns>The member's report, or the error with which the member has denied the call. Both are null if the
    /// member has not responded.</returns>
    private async Task<(MemberReport? Report, string? Denial)> AskAsync(MemberEndpoint member, CancellationToken token)
    {
        try
        {
            return (await calls.AskAsync(member, cause => _failures[member.Member] = cause, token), null);
        }
        catch (MemberCallException exception)
        {
            return (null, exception.Message);
        }
    }
}
