using Grpc.Core;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members;
using Kv.Operator.Tests.Planning;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Simulates a cluster's members without a Raft log: the membership, data locations, leader and each member's
/// view. An unsafe membership change fails the test.</summary>
public sealed class SimulatedMembers(MemoryApi api, CallFaultInjector faults) : IMemberClient, IMemberCalls
{
    private const long RoomyBytes = 20480;
    private const ulong FirstClusterId = 0xc1;

    private Dictionary<ulong, string> _views = []; // each member's view of the membership
    private HashSet<string> _etcds = []; // external etcd members
    private Dictionary<string, (ulong Cluster, long Last)> _writes = []; // claim UID to the writes on its volume
    private long _lastWrite;

    public IReadOnlyList<MemberListItem> Members => Lines;

    public SimulatedStarts Starts => field ??= new SimulatedStarts(api, this);

    internal SimulatedLimits Limits => field ??= new SimulatedLimits(api, this);

    /// <summary>The revision of the simulated cluster.</summary>
    public long Revision { get; set; } = 1;

    /// <summary>The last log entry that a member reports, if it is not the same as the others'.</summary>
    public Dictionary<string, (ulong Term, ulong Index)> LastEntries { get; } = [];

    public Dictionary<string, DateTimeOffset?> RepairedAt { get; } = [];

    /// <summary>The prefixes that have reached their quotas; null if the members know no quotas.</summary>
    public List<string>? FullPrefixes { get; set; }

    public Dictionary<string, string> DamagedFiles { get; } = [];

    public Dictionary<string, StartStatus> Starting { get; } = [];

    public Dictionary<string, Func<CatchUpMetrics?>> CatchingUp { get; } = [];

    /// <summary>How often the cluster's data was replaced, or cut back to one member's.</summary>
    public int Discards { get; private set; }

    public List<ObservedAlarm> Alarms { get; } = [];

    public SortedSet<string> SealIds { get; } = [];

    /// <summary>The sizes of unusually large databases. Defragmentation reduces them.</summary>
    public Dictionary<string, long> StoreBytes { get; } = [];

    /// <summary>Members whose databases are full of live data and cannot shrink.</summary>
    public HashSet<string> FullStores { get; } = [];

    /// <summary>Members whose databases are full of history and shrink only after a compaction.</summary>
    public HashSet<string> FullOfHistory { get; } = [];

    /// <summary>The version that all images report regardless of their tag; null to use the tag.</summary>
    public string? VersionInImages { get; set; }

    /// <summary>The error returned by the external etcd's endpoints, if any.</summary>
    public string? EtcdFault { get; set; }

    /// <summary>The error that every request for a new learner gets; null if learners are accepted.</summary>
    public string? LearnerRefusal { get; set; }

    /// <summary>Whether authentication is enabled: members then answer only an operator with a login.</summary>
    public bool NeedsLogin { get; set; }

    /// <summary>Whether the members answer as they do to a user without the role root.</summary>
    public bool HidesClients { get; set; }

    public List<PortUser> Clients { get; } = [];

    /// <summary>The clients whose certificates come from a CA that is being replaced.</summary>
    public List<PortUser> OldCertificateUsers { get; } = [];

    /// <summary>How long the members have recorded those clients; null for a release that records none.</summary>
    public TimeSpan? ClientsRecorded { get; set; } = TimeSpan.FromDays(1);

    /// <summary>The age from which the operator has last asked to close those clients' connections.</summary>
    public TimeSpan DrainAge { get; private set; }

    public string EtcdVersion { get; set; } = "3.5.30";

    /// <summary>The peer URL scheme of the external etcd.</summary>
    public string EtcdPeerScheme { get; set; } = "http";

    /// <summary>Follows the member's name in the peer URLs of the external etcd.</summary>
    public string EtcdDomain { get; set; } = "etcd";

    public ulong EtcdClusterId { get; set; } = FirstClusterId;

    /// <summary>Members that run but do not respond.</summary>
    public HashSet<string> Silent { get; } = [];

    /// <summary>Responses from another process at a member's address.</summary>
    public Dictionary<string, MemberReport> Impostors { get; } = [];

    /// <summary>Whether a member answers only if its whole pod is ready, as behind the proxy of a mesh.</summary>
    public bool NeedSidecars { get; set; } = true;

    public ulong Leader { get; private set; }

    /// <summary>Whether other voters apply a membership change one tick after the member that received it.</summary>
    public bool AreViewsLate { get; set; }

    public int VoterCount => Lines.Count(line => !line.IsLearner);

    /// <summary>Claim UID to the ID of the member whose data it holds.</summary>
    internal Dictionary<string, ulong> Data { get; private init; } = [];

    /// <summary>Pods whose process has had data.</summary>
    internal HashSet<string> Ran { get; } = [];

    /// <summary>Claims whose data belongs to another cluster's member.</summary>
    internal HashSet<string> Copies { get; } = [];

    internal List<MemberListItem> Lines { get; set; } = [];

    internal ulong NextId { get; set; } = 0xa0;

    internal ulong ClusterId { get; set; } = FirstClusterId;

    /// <summary>Copies the members for another harness, without their injected faults.</summary>
    public SimulatedMembers Copy(MemoryApi itsApi, CallFaultInjector itsFate)
    {
        var copy = new SimulatedMembers(itsApi, itsFate)
        {
            Data = [with(Data)],
            _views = [with(_views)],
            _writes = [with(_writes)],
            _lastWrite = _lastWrite,
            Revision = Revision,
            Lines = [.. Lines],
            _etcds = [.. _etcds],
            NextId = NextId,
            ClusterId = ClusterId,
            Leader = Leader,
        };
        copy.Starts.CopyFrom(Starts);
        return copy;
    }

    public static string HostOf(MemberListItem line) => new Uri(line.PeerUrl).Host.Split('.')[0];

    /// <summary>Silently erases a volume's data.</summary>
    public void Empty(string member)
    {
        Data.Remove(ClaimOf(member)?.Uid() ?? "");
        _writes.Remove(ClaimOf(member)?.Uid() ?? "");
    }

    /// <summary>Acknowledges a client's write if a quorum serves. Every member that runs stores it.</summary>
    public void Write()
    {
        if (!Serves() || SealIds.Count > 0)
            return;
        _lastWrite++;
        Revision++;
        foreach (string member in Lines.Select(HostOf).Where(host => !_etcds.Contains(host) && Answers(host)))
            _writes[ClaimOf(member)!.Uid()] = (ClusterId, _lastWrite);
    }

    /// <summary>Whether the claim holds a write that is on no other voter's claim, or only on deleted ones.</summary>
    public bool HoldsOnlyCopy(V1PersistentVolumeClaim claim) =>
        _writes.TryGetValue(claim.Uid(), out (ulong Cluster, long Last) own) &&
        !Lines.Where(line => !line.IsLearner).Select(line => ClaimOf(HostOf(line))).Any(other =>
            other is not null && other.Uid() != claim.Uid() && other.DeletionTimestamp() is null &&
            _writes.GetValueOrDefault(other.Uid()) is var its && its.Cluster == own.Cluster && its.Last >= own.Last);

    /// <summary>Gives a restored claim the data of the one that it replaces.</summary>
    public void CopyData(string fromClaim, string toClaim, bool isCopy)
    {
        if (Data.TryGetValue(fromClaim, out ulong id))
            Data[toClaim] = id;
        if (isCopy || Copies.Contains(fromClaim))
            Copies.Add(toClaim);
    }

    /// <summary>The output of kv-node data inspect.</summary>
    public string Inspect(string member, (int Term, int Index) last)
    {
        string space = Copies.Contains(ClaimOf(member)!.Uid()) ? "original" : "default";
        return MemberOn(member) is null ? """{"empty":true}""" : $$"""
            {"clusterId":"{{ClusterId:x}}","term":{{last.Term}},"index":{{last.Index}},"voters":{{VoterCount}},
             "revision":{{Revision}},"peerUrls":["http://{{member}}.demo-peers.{{space}}.svc.cluster.local:2380"]}
            """;
    }

    /// <summary>Allows a new cluster to form, with another ID.</summary>
    public void Abandon()
    {
        Lines.Clear();
        ClusterId++;
    }

    public bool IsVoter(string member) => Lines.Exists(line => !line.IsLearner && HostOf(line) == member);

    /// <summary>Starts with an external etcd cluster.</summary>
    public void BeginWithEtcd(int count)
    {
        for (int number = 0; number < count; number++)
        {
            string name = $"etcd-{number}";
            _etcds.Add(name);
            string peerUrl = $"{EtcdPeerScheme}://{name}.{EtcdDomain}:2380";
            Lines.Add(new MemberListItem(NextId++, name, peerUrl, IsLearner: false)
            {
                ClientUrls = [$"http://{name}.etcd:2379"],
            });
        }

        Tick();
    }

    public bool IsUp(string member) => _etcds.Contains(member) ? IsEtcdUp(member) : IsOursUp(member);

    private bool IsEtcdUp(string member) =>
        Lines.Exists(line => HostOf(line) == member) && !Silent.Contains(member);

    private bool IsOursUp(string member) => Answers(member) &&
        api.All<V1Pod>().Any(pod => pod.Name() == member && pod.DeletionTimestamp() is null);

    /// <summary>A terminating pod keeps serving until it exits.</summary>
    private bool Answers(string member) => _etcds.Contains(member)
        ? IsEtcdUp(member)
        : MemberOn(member) is { } id && Lines.Exists(line => line.Id == id) && !Silent.Contains(member) &&
            api.All<V1Pod>().Any(pod => pod.Name() == member && Serves(pod));

    private bool Serves(V1Pod pod) =>
        NeedSidecars ? IsReady(pod) : pod.Status.ContainerStatuses is [{ Ready: true }, ..];

    public bool HasQuorum() => HasQuorumWithout(member: null);

    /// <summary>Whether the cluster would have quorum without this member.</summary>
    public bool HasQuorumWithout(string? member) => IsQuorum(host => host != member && IsUp(host));

    /// <summary>Whether the cluster has quorum right now, counting terminating members.</summary>
    internal bool Serves() => IsQuorum(Answers);

    private bool IsQuorum(Func<string, bool> counts)
    {
        MemberListItem[] voters = [.. Lines.Where(line => !line.IsLearner)];
        return voters.Length > 0 && voters.Count(line => counts(HostOf(line))) >= (voters.Length / 2) + 1;
    }

    /// <summary>Applies a delayed MemberAdd request.</summary>
    public void AddLate(string peerUrl, bool isLearner) =>
        Lines.Add(new MemberListItem(NextId++, "", peerUrl, isLearner));

    /// <summary>Updates every member's view and elects a leader.</summary>
    public void Tick()
    {
        foreach (MemberListItem line in Lines)
            _views[line.Id] = View();
        Elect();
    }

    public Task<MemberReport?> AskAsync(MemberEndpoint member, CancellationToken cancellationToken)
    {
        if (NeedsLogin && member.Login is null && Answers(member.Member))
            return Task.FromException<MemberReport?>(new MemberCallException("etcdserver: user name is empty"));
        try
        {
            return Task.FromResult(faults.Read(
                CallOf("ask"), () => Impostors.GetValueOrDefault(member.Member) ?? Report(member.Member)));
        }
        catch (MemberCallException)
        {
            return Task.FromResult<MemberReport?>(null);
        }
        catch (OperatorDiedException exception)
        {
            return Task.FromException<MemberReport?>(exception);
        }
    }

    public Task<MemberReport> AskForeignAsync(MemberEndpoint member, CancellationToken cancellationToken)
    {
        try
        {
            string host = member.Address.Host.Split('.')[0];
            MemberReport? report = faults.Read(CallOf("ask"), () => EtcdFault is null ? Report(host) : null);
            return report is not null
                ? Task.FromResult(report)
                : Task.FromException<MemberReport>(
                    new MemberCallException(EtcdFault ?? "refused") { IsUntrusted = EtcdFault == "certificate" });
        }
        catch (Exception exception) when (exception is MemberCallException or OperatorDiedException)
        {
            return Task.FromException<MemberReport>(exception);
        }
    }

    public Task<StartStatus?> AskStartAsync(MemberEndpoint metrics, CancellationToken cancellationToken) =>
        Task.FromResult(Starting.GetValueOrDefault(metrics.Member));

    public Task<CatchUpMetrics?> AskCatchUpAsync(MemberEndpoint metrics, CancellationToken cancellationToken) =>
        Task.FromResult(CatchingUp.GetValueOrDefault(metrics.Member)?.Invoke());

    public Task<IReadOnlyList<ObservedAlarm>> ListAlarmsAsync(
        MemberEndpoint member, CancellationToken cancellationToken) =>
        Task.FromResult<IReadOnlyList<ObservedAlarm>>([.. Alarms]);

    public Task<AuthorityClients?> DrainClientsAsync(
        MemberEndpoint member,
        IReadOnlyList<string> authorities,
        TimeSpan olderThan,
        CancellationToken cancellationToken)
    {
        if (HidesClients)
            throw new MemberCallException("etcdserver: permission denied") { IsDenied = true };
        DrainAge = olderThan;
        return Task.FromResult(
            ClientsRecorded is { } time ? new AuthorityClients([.. OldCertificateUsers], time) : null);
    }

    public Task AddLearnerAsync(MemberEndpoint member, string peerUrl, CancellationToken cancellationToken) =>
        Change("add", () =>
        {
            if (LearnerRefusal is { } refusal)
                throw new MemberCallException(refusal);
            if (Lines.Exists(line => line.PeerUrl == peerUrl))
                throw new MemberCallException("etcdserver: Peer URLs already exists");
            Demand(!Lines.Exists(line => line.IsLearner), "a second learner");
            Demand(HasOneView(), "a change of members while another is under way");
            Demand(Lines.TrueForAll(line => IsUp(HostOf(line))), "a member more while one does not serve");
            Lines.Add(new MemberListItem(NextId++, "", peerUrl, IsLearner: true));
        });

    public Task PromoteAsync(MemberEndpoint member, ulong id, CancellationToken cancellationToken) =>
        Change("promote", () =>
        {
            int index = Lines.FindIndex(line => line.Id == id);
            if (index < 0)
                throw new MemberCallException("etcdserver: member not found");
            if (!Lines[index].IsLearner)
                throw new MemberCallException("etcdserver: can only promote a learner member");
            Demand(HasOneView(), "a promotion while another change is under way");
            bool hadQuorum = HasQuorum(); // voters whose pods were just deleted still serve, but do not count
            Lines[index] = Lines[index] with { IsLearner = false };
            Demand(!hadQuorum || HasQuorum(), "a promotion that costs the quorum");

            // A learner that runs has caught up, also with the writes from before it joined.
            if (_lastWrite > 0 && HostOf(Lines[index]) is var host && Answers(host) && ClaimOf(host) is { } claim)
                _writes[claim.Uid()] = (ClusterId, _lastWrite);
        });

    public Task RemoveAsync(MemberEndpoint member, ulong id, CancellationToken cancellationToken) =>
        Change("remove", () =>
        {
            MemberListItem line = Lines.Find(line => line.Id == id)
                ?? throw new MemberCallException("etcdserver: member not found");
            Demand(HasOneView(), "a removal while another change is under way");
            if (_etcds.Contains(HostOf(line)))
                DemandFinal(line);
            else
                DemandReplacement(line);
            Lines.Remove(line);
            Demand(HasQuorum(), "a removal that costs the quorum");
            Alarms.RemoveAll(alarm => alarm.MemberId == id);
        });

    public Task UpdateAsync(MemberEndpoint member, ulong id, string peerUrl, CancellationToken cancellationToken) =>
        Change("update", () => Lines = [.. Lines.Select(m => m.Id == id ? m with { PeerUrl = peerUrl } : m)]);

    public Task MoveLeaderAsync(MemberEndpoint leader, ulong to, CancellationToken cancellationToken) =>
        Change("move leader", () => Leader = to);

    public Task CompactAsync(MemberEndpoint member, long quotaBytes, CancellationToken cancellationToken) =>
        Change("compact", FullOfHistory.Clear);

    public Task DefragmentAsync(MemberEndpoint member, CancellationToken cancellationToken) =>
        Change("defragment", () =>
        {
            if (!FullStores.Contains(member.Member) && !FullOfHistory.Contains(member.Member))
                StoreBytes.Remove(member.Member);
        });

    public Task DisarmAsync(MemberEndpoint member, ObservedAlarm alarm, CancellationToken cancellationToken) =>
        Change("disarm", () => Alarms.Remove(alarm));

    public Task SealAsync(MemberEndpoint member, string id, bool isSealed, CancellationToken cancellationToken) =>
        Change($"{(isSealed ? "seal" : "lift")} {id}", () => _ = isSealed ? SealIds.Add(id) : SealIds.Remove(id));

    /// <summary>An original etcd member may be removed only on request, after all new members have joined, and when it
    /// is not the leader.</summary>
    private void DemandFinal(MemberListItem line)
    {
        V1KvCluster cluster = api.All<V1KvCluster>().Single();
        Demand(cluster.Spec.Bootstrap?.FromEtcd?.Finalize == true, "a removal that nobody asked for");
        Demand(
            Lines.Count(each => !_etcds.Contains(HostOf(each)) && IsUp(HostOf(each))) == cluster.Spec.Replicas,
            "a removal before all of ours serve");
        Demand(line.Id != Leader, "a removal of the leader");
    }

    /// <summary>A voter that serves may be replaced only once its replacement votes.</summary>
    private void DemandReplacement(MemberListItem line)
    {
        V1KvCluster cluster = api.All<V1KvCluster>().Single();
        bool isReplaced = cluster.Status.Members!.Any(each =>
            each.Name == HostOf(line) && each.Phase == nameof(MemberPhase.Replacing));
        bool serves = !line.IsLearner && IsUp(HostOf(line)) &&
            !Alarms.Contains(new ObservedAlarm(line.Id, AlarmKind.Corrupt));
        Demand(!isReplaced || !serves || VoterCount > cluster.Spec.Replicas, "a removal before the replacement votes");
    }

    /// <summary>What all members report as the time of their last complete check.</summary>
    internal DateTimeOffset? CheckedAt { get; set; }

    internal void Discard(long revision)
    {
        Demand(revision > Revision, $"a revision that goes from {Revision} to {revision}");
        (Revision, Discards) = (revision, Discards + 1);
    }

    private static Call CallOf(string what) => new(what) { IsToMember = true };

    internal static void Demand(bool isLawful, string what)
    {
        if (!isLawful)
            throw new UnsafeActionException(what);
    }

    internal static bool IsReady(V1Pod pod) =>
        pod.Status.Conditions?.Any(condition => condition is { Type: "Ready", Status: "True" }) == true;

    private MemberReport? Report(string member)
    {
        Starts.FollowSwitch();
        if (!Answers(member))
            return Starts.ReportOfSuccessor(member);

        Elect();
        bool isEtcd = _etcds.Contains(member);
        ulong id = isEtcd ? Lines.First(line => HostOf(line) == member).Id : MemberOn(member)!.Value;
        bool isLearner = Lines.First(line => line.Id == id).IsLearner;
        bool serves = !isLearner && Serves();
        var answer = new ObservedMemberStatus(member, id, isEtcd ? EtcdClusterId : ClusterId)
        {
            LeaderId = Leader,
            IsLearner = isLearner,
            RaftIndex = 10,
            AppliedIndex = 10,
            Term = 1,
            Revision = Revision,
            LastEntry = LastEntries.GetValueOrDefault(member, (1UL, 10UL)),
            RepairedAt = RepairedAt.GetValueOrDefault(member),
            DamagedFile = DamagedFiles.GetValueOrDefault(member),
            ServesReads = serves,
            MembersSeen = serves ? ViewOf(id) : "",
            StoreBytes = StoreBytes.GetValueOrDefault(member, Limits.DatabaseBytes ?? RoomyBytes),
            StoreInUseBytes = FullStores.Contains(member)
                ? StoreBytes.GetValueOrDefault(member)
                : Limits.DatabaseBytes ?? RoomyBytes,
            IsMemoryFull = Limits.IsMemoryFull(member),
            Version = isEtcd ? EtcdVersion : VersionOf(member),
            Release = isEtcd ? "" : ReleaseOf(member),
            CheckedAt = CheckedAt,
            Quotas = FullPrefixes is null ? null : "file",
            Seal = isEtcd || ReleaseOf(member) == "10.3.0" ? null : SealIds.Min ?? Seals.None,
            PortUsers = isEtcd || HidesClients ? null : [.. Clients],
        };
        return new MemberReport(answer, serves ? [.. Lines] : null, Alarms.Count > 0) { IsAuthEnabled = NeedsLogin };
    }

    /// <summary>Answers the only such call that these members invite, which is the one for their prefixes.</summary>
    public Task<T> CallAsync<T>(
        MemberEndpoint member,
        string what,
        Func<CallInvoker, CallOptions, Task<T>> send,
        CancellationToken cancellationToken)
    {
        var usage = new Kvoperator.PrefixesResponse();
        foreach (string prefix in FullPrefixes!)
            usage.Quotas.Add(new Kvoperator.QuotaRow { Usage = new() { Prefix = prefix }, IsExceeded = true });
        return Task.FromResult((T)(object)usage);
    }

    /// <summary>The version in the pod's image tag, unless overridden.</summary>
    private string VersionOf(string member) => VersionInImages ??
        (ReleaseOf(member).Length > 0 ? "3.7.1" : VersionSteps.OfImage(ImageOf(member))?.ToString() ?? "");

    /// <summary>Images that are tagged with an etcd version stand for releases that report no number.</summary>
    private string ReleaseOf(string member) => Releases.OfImage(ImageOf(member))?.ToString() ?? "";

    private string ImageOf(string member) =>
        api.All<V1Pod>().FirstOrDefault(pod => pod.Name() == member)?.Spec.Containers![0].Image ?? "";

    private Task Change(string what, Action change)
    {
        try
        {
            faults.Write(CallOf(what), () =>
            {
                if (!Serves())
                    throw new MemberCallException("etcdserver: no leader");
                change();
                Elect();
                if (!AreViewsLate)
                    Tick();
                return true;
            });
            return Task.CompletedTask;
        }
        catch (Exception exception) when (exception is MemberCallException or OperatorDiedException)
        {
            return Task.FromException(exception);
        }
    }

    private void Elect()
    {
        MemberListItem[] up = [.. Lines.Where(line => !line.IsLearner && Answers(HostOf(line)))];
        if (!Serves())
            Leader = 0;
        else if (Array.TrueForAll(up, line => line.Id != Leader))
            Leader = up[0].Id;
    }

    private string View() => string.Join(' ', Lines.Select(line => $"{line.Id:x}{line.IsLearner}"));

    private string ViewOf(ulong id) => _views.GetValueOrDefault(id, View());

    private bool HasOneView() => Lines.Where(line => !line.IsLearner && IsUp(HostOf(line)))
        .Select(line => ViewOf(line.Id)).Distinct(StringComparer.Ordinal).Count() <= 1;

    private ulong? MemberOn(string member) =>
        ClaimOf(member) is { } claim && Data.TryGetValue(claim.Uid(), out ulong id) ? id : null;

    internal V1PersistentVolumeClaim? ClaimOf(string member) =>
        api.All<V1PersistentVolumeClaim>().FirstOrDefault(claim => claim.Name() == $"data-{member}");
}
