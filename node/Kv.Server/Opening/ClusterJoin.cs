using System.Diagnostics;
using Kv.Peers;
using Kv.Peers.Outbound;
using Kv.Primitives;
using Kv.Replication;
using Kv.Server.Configuration;
using Kv.Store;

namespace Kv.Server.Opening;

/// <summary>etcd's bootstrap checks: a member without data queries the running members before it creates any files.
/// </summary>
internal static class ClusterJoin
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    // The timeout for a new cluster is short, because its other members are usually not running yet.
    private static readonly TimeSpan NewClusterTimeout = TimeSpan.FromSeconds(1);

    // How long a join is retried. The others may be restarting, or may not accept this member's new address yet.
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(30);

    // How long a member may take to apply this member's addition. A wrong --initial-cluster is reported after this.
    private static readonly TimeSpan AdditionTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>Runs the bootstrap checks. Returns the cluster to join, or null if the cluster is new.</summary>
    /// <exception cref="BootstrapException">The member cannot start with the given flags.</exception>
    public static async Task<JoinedCluster?> DiscoverAsync(
        NodeConfiguration configuration, PeerClient peers, CancellationToken cancellationToken)
    {
        if (!configuration.Bootstrap.IsNewCluster)
            return await FetchAsync(configuration, peers, cancellationToken);
        IReadOnlyList<NodeUrl> advertised = configuration.Member.AdvertisePeerUrls;
        if (await InitialCluster.CompareAsync(Own(configuration), advertised, cancellationToken) is { } mismatch)
            throw new BootstrapException(mismatch);
        await RequireNewAsync(configuration, peers, cancellationToken);
        return null;
    }

    /// <summary>Fetches the member list of the existing cluster and finds this member in it by its peer URLs.
    /// </summary>
    private static async Task<JoinedCluster> FetchAsync(
        NodeConfiguration configuration, PeerClient peers, CancellationToken cancellationToken)
    {
        BootstrapSettings bootstrap = configuration.Bootstrap;
        (ulong clusterId, IReadOnlyList<ClusterMember> members) =
            await AwaitListAsync(configuration, peers, cancellationToken);
        if (members.Count != bootstrap.Members.Count)
        {
            throw new BootstrapException(
                "error validating peerURLs: member count is unequal: --initial-cluster names "
                + $"{bootstrap.Members.Count} members, the cluster has {members.Count}");
        }

        ClusterMember self =
            (await MatchAsync(bootstrap.Members, members, cancellationToken))[configuration.Member.Name];
        ClusterMember[] others = [.. members.Where(member => member.Id != self.Id)];
        long start = Stopwatch.GetTimestamp();
        while (!await TryCheckVersionsAsync(configuration.Member.AnnouncedVersion, others, peers, cancellationToken))
        {
            if (!await PauseAsync(start, JoinTimeout, cancellationToken))
                throw new BootstrapException("incompatible with current running cluster: no member reports a version");
        }

        return new JoinedCluster(clusterId, self.Id, [.. members]);
    }

    /// <summary>Asks until a member returns a list as long as --initial-cluster, or returns another list in the end.
    /// </summary>
    private static async Task<(ulong ClusterId, IReadOnlyList<ClusterMember> Members)> AwaitListAsync(
        NodeConfiguration configuration, PeerClient peers, CancellationToken cancellationToken)
    {
        string[] urls = [.. OtherUrls(configuration)];
        (ulong, IReadOnlyList<ClusterMember> Members)? last = null;
        string cause = "--initial-cluster names no other member";
        long start = Stopwatch.GetTimestamp();
        do
        {
            bool hadList = last is not null;
            if (await PeerClient.TryEachUrlAsync(urls, RequestTimeout, AskAsync, cancellationToken) is { } found)
                return found;
            if (!hadList && last is not null)
                start = Stopwatch.GetTimestamp();
        }
        while (urls.Length > 0
            && await PauseAsync(start, last is null ? JoinTimeout : AdditionTimeout, cancellationToken));
        return last ?? throw new BootstrapException(
            "cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs: "
            + cause);

        async Task<(ulong, IReadOnlyList<ClusterMember>)?> AskAsync(Uri url, CancellationToken limit)
        {
            try
            {
                cause = $"{PeerUrl.ToText(url)} does not respond";
                last = await peers.GetMembersAsync(url, limit);
                return last.Value.Members.Count == configuration.Bootstrap.Members.Count ? last : null;
            }
            catch (HttpRequestException fault)
            {
                cause = fault.Message;
                return null;
            }
        }
    }

    // Waits before the next attempt. Returns false if the time is up.
    private static async Task<bool> PauseAsync(long start, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (Stopwatch.GetElapsedTime(start) >= timeout)
            return false;
        await Task.Delay(RetryInterval, TimeProvider.System, cancellationToken);
        return true;
    }

    /// <summary>Requires that no reported cluster version is too old or too new for this member. Returns false if no
    /// member reports one.</summary>
    private static async Task<bool> TryCheckVersionsAsync(
        string announced, IEnumerable<ClusterMember> others, PeerClient peers, CancellationToken cancellationToken)
    {
        if (!PeerVersion.TryParse(announced, out PeerVersion own))
            return true;
        bool isSaid = false;
        foreach (ClusterMember member in others)
        {
            PeerVersion? reported = await peers.AskVersionAsync(
                member, RequestTimeout, static versions => versions.Cluster, cancellationToken);
            if (reported is not { } cluster)
                continue;
            isSaid = true;
            bool isTooLate = cluster > own &&
                !(cluster == own with { Minor = own.Minor + 1 }
                    && await IsDowngradingAsync(member, peers, cancellationToken));
            if (cluster < PeerVersion.Oldest || isTooLate)
                throw new BootstrapException("incompatible with current running cluster");
        }

        return isSaid;
    }

    // Whether a downgrade to the previous minor version is enabled.
    private static async Task<bool> IsDowngradingAsync(
        ClusterMember member, PeerClient peers, CancellationToken cancellationToken) =>
        await PeerClient.TryEachUrlAsync<bool>(
            member.PeerUrls,
            RequestTimeout,
            async (url, limit) => await peers.IsDowngradeEnabledAsync(url, limit),
            cancellationToken) ?? false;

    /// <summary>Checks that this member has not already run in the cluster and lost its data. It would have forgotten
    /// its votes and the entries it acknowledged.</summary>
    private static async Task RequireNewAsync(
        NodeConfiguration configuration, PeerClient peers, CancellationToken cancellationToken)
    {
        if (configuration.Bootstrap.Members.Count < 2)
            return;
        if (await AskOthersAsync(configuration, peers, cancellationToken) is not { } found)
            return;

        // The ID depends on the token. With another token this is another cluster, even if the URLs are the same.
        ulong id = MemberIdentity.ToMembers([Own(configuration)], configuration.Bootstrap.Token)[0].Id;
        ClusterMember? self = found.Members.FirstOrDefault(member => member.Id == id);
        if (self?.ClientUrls.Count > 0)
            throw new BootstrapException($"member {MemberIds.ToText(self.Id)} has already been bootstrapped");
    }

    private static Task<(ulong ClusterId, IReadOnlyList<ClusterMember> Members)?> AskOthersAsync(
        NodeConfiguration configuration, PeerClient peers, CancellationToken cancellationToken) =>
        PeerClient.TryEachUrlAsync<(ulong, IReadOnlyList<ClusterMember>)>(
            OtherUrls(configuration),
            NewClusterTimeout,
            async (url, limit) => await peers.GetMembersAsync(url, limit),
            cancellationToken);

    private static IEnumerable<string> OtherUrls(NodeConfiguration configuration) => configuration.Bootstrap.Members
        .Where(member => member != Own(configuration))
        .SelectMany(member => member.PeerUrls)
        .Select(url => url.ToString());

    /// <summary>Pairs each name in --initial-cluster with one member of the cluster, by peer URLs: a member that has
    /// not started yet has no name in the cluster.</summary>
    private static async Task<Dictionary<string, ClusterMember>> MatchAsync(
        IReadOnlyList<InitialMember> listed, IReadOnlyList<ClusterMember> members, CancellationToken cancellationToken)
    {
        var matched = new Dictionary<string, ClusterMember>(StringComparer.Ordinal);
        List<InitialMember> entries = [.. listed];
        List<ClusterMember> unmatched = [.. members];

        // Equal text comes first, so that a member that is down needs no DNS record.
        Match(new PeerAddresses());
        Match(await PeerAddresses.ResolveAsync(
            [.. entries.SelectMany(entry => entry.PeerUrls), .. unmatched.SelectMany(UrlsOf)], cancellationToken));
        return unmatched is not [ClusterMember other, ..]
            ? matched
            : throw new BootstrapException(
                "error validating peerURLs: unmatched member while checking PeerURLs: "
                + $"{MemberIds.ToText(other.Id)} at {string.Join(',', other.PeerUrls)} is not in --initial-cluster");

        void Match(PeerAddresses addresses)
        {
            foreach (ClusterMember member in unmatched.ToArray())
            {
                if (entries.Find(each => addresses.AreSame(each.PeerUrls, UrlsOf(member))) is not { } entry)
                    continue;
                matched[entry.Name] = member;
                entries.Remove(entry);
                unmatched.Remove(member);
            }
        }
    }

    private static NodeUrl[] UrlsOf(ClusterMember member) =>
        [.. member.PeerUrls.Select(text => NodeUrl.TryParse(text, out var url, out _) ? url : null).OfType<NodeUrl>()];

    private static InitialMember Own(NodeConfiguration configuration) =>
        configuration.Bootstrap.Members.First(member => member.Name == configuration.Member.Name);
}

/// <summary>The cluster that a member joins.</summary>
/// <param name="Members">The member list reported by the cluster.</param>
internal sealed record JoinedCluster(ulong ClusterId, ulong MemberId, IReadOnlyList<ClusterMember> Members);
