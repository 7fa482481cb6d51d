using System.Globalization;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Members;

namespace Kv.Operator.Clusters.Adoption;

/// <summary>Queries an etcd cluster being adopted, at the spec's endpoints and at the members' advertised client URLs.
/// A response is trusted only if it has the expected cluster ID.</summary>
internal sealed class AdoptionSourceReader(IKubernetesClient client, IMemberClient calls, OperatorLogin access)
{
    /// <summary>The etcd minor versions that kv-node is known to be able to join.</summary>
    private static readonly Version[] SupportedVersions = [new(3, 5), new(3, 6), new(3, 7)];

    /// <summary>Returns the name that the operator uses for a member that it does not manage: a tilde and the member's
    /// ID in hexadecimal.</summary>
    public static string NameOf(ulong id) => "~" + id.ToString("x", CultureInfo.InvariantCulture);

    /// <summary>Queries the original members of the etcd cluster that is being adopted, and finds the problems that
    /// block the adoption. Returns null if no adoption is in progress.</summary>
    /// <param name="ours">The responses of the operator's own members in this reconcile.</param>
    public async Task<SourceObservation?> LookAsync(
        ClusterLayout layout,
        DesiredCluster desired,
        ClusterRecord record,
        IReadOnlyList<MemberReport> ours,
        CancellationToken cancellationToken)
    {
        bool wantsAdoption = desired is { Adopts: true, IsDeleting: false, Problem: null };
        if (!wantsAdoption || record.AdoptedAt is not null)
            return null;

        bool isLimited = await OwnNamespace.IsLimitAsync(client, layout, record, cancellationToken);
        SourceObservation found = await QueryAsync(layout, record, ours, isLimited, cancellationToken);
        return found with { Observed = found.Observed with { IsNamespaceOnly = isLimited } };
    }

    /// <param name="isLimited">Whether the etcd cluster must be in the KvCluster's namespace.</param>
    private async Task<SourceObservation> QueryAsync(
        ClusterLayout layout,
        ClusterRecord record,
        IReadOnlyList<MemberReport> ours,
        bool isLimited,
        CancellationToken cancellationToken)
    {
        // If the operator's own members list no other members, all original etcd members have left, and there is no
        // etcd to query.
        MemberListItem[]? originals = OriginalMembersIn(layout, record.ClusterId, ours);
        if (originals is { Length: 0 })
            return new SourceObservation(new ObservedSource(record.ClusterId), [], []);

        EtcdSource spec = layout.Spec.Bootstrap!.FromEtcd!;
        (TlsCredentials? trust, string? problem) = await ReadCredentialsAsync(layout, spec, cancellationToken);
        if (problem is not null)
            return new SourceObservation(Summarize(0, [(BlockReason.EtcdUntrusted, problem)]), [], []);

        OwnNamespace? space = isLimited ? await OwnNamespace.ReadAsync(client, layout, cancellationToken) : null;
        AddressRanges? ranges = space?.Ranges ?? layout.Defaults.AdoptionRanges;

        // The endpoints in the spec are queried first, because they supply the cluster ID and the member list if those
        // are not known yet.
        QueryResult[] configured = await AskAsync(spec.Endpoints, trust, ranges, cancellationToken);
        MemberReport[] configuredReports = [.. configured.Select(each => each.Report).OfType<MemberReport>()];
        ulong clusterId = record.ClusterId != 0
            ? record.ClusterId
            : configuredReports.Select(report => report.Answer.ClusterId).FirstOrDefault(id => id != 0);
        originals ??= OriginalMembersIn(layout, clusterId, configuredReports);
        MemberListItem[] listed = originals ?? [];

        // Members that did not respond at the spec's endpoints are queried at the client URLs that they advertise.
        QueryResult[] advertised =
            await AskAsync(UrlsOfUnreached(listed, spec, configured), trust, ranges, cancellationToken);
        QueryResult[] all = [.. configured, .. advertised];
        QueryResult[] reachable =
        [
            .. all.Where(each => IsFromOriginalMember(each.Report, clusterId, originals))
                .DistinctBy(each => each.Report!.Answer.Id),
        ];

        bool wasDenied = all.Any(each => each.Problem is { IsDenied: true });
        string? loginAdvice = wasDenied ? access.OnDeniedBySource(layout) : null;
        List<(BlockReason, string)> found = await AdoptionOwners.FindAsync(client, listed, cancellationToken);
        if (space is not null)
            found.AddRange(await space.CheckPeersAsync(listed, cancellationToken));
        found.AddRange(FindProblems(clusterId, record.ClusterId, configured, reachable, loginAdvice));
        found.AddRange(FindPeerSchemeProblems(layout, listed));
        if (record.ClusterId == 0)
            found.AddRange(await PreflightAsync(layout, listed, reachable, cancellationToken));
        return new SourceObservation(
            Summarize(clusterId, found),
            [.. reachable.Select(each => each.Endpoint with { Member = NameOf(each.Report!.Answer.Id) })],
            [.. reachable.Select(each => Rename(each.Report!))]);
    }

    /// <summary>Whether a response came from one of the original members of the etcd cluster that is being
    /// adopted.</summary>
    /// <param name="originals">The original members. If this is null, the member list is not known, and any member with
    /// the right cluster ID counts.</param>
    private static bool IsFromOriginalMember(MemberReport? report, ulong clusterId, MemberListItem[]? originals)
    {
        if (report is null || report.Answer.ClusterId != clusterId)
            return false;
        return originals is null || originals.Any(member => member.Id == report.Answer.Id);
    }

    /// <summary>Combines the problems that keep the operator from taking over an etcd cluster into one value for the
    /// planner. The first problem supplies the reason, and several problems are numbered in the message.</summary>
    /// <param name="id">The ID of the etcd cluster; 0 if it is not known.</param>
    private static ObservedSource Summarize(ulong id, List<(BlockReason Kind, string Text)> found)
    {
        const int ShownMax = 32;
        string[] texts = [.. found.Select(each => each.Text).Take(ShownMax)];
        return new ObservedSource(id)
        {
            BlockReason = found.Count > 0 ? found[0].Kind : null,
            Problem = string.Join(' ', texts.Select((text, at) => texts.Length > 1 ? $"({at + 1}) {text}" : text)),
            Problems = texts,
        };
    }

    /// <summary>Runs the checks that are needed only before the operator adds its first member to an etcd cluster that
    /// it takes over, including the check of its own login. Returns the problems found.</summary>
    /// <param name="originals">The etcd cluster's own members.</param>
    /// <param name="reachable">One response from each of those members that has responded.</param>
    private async Task<List<(BlockReason, string)>> PreflightAsync(
        ClusterLayout layout, MemberListItem[] originals, QueryResult[] reachable, CancellationToken cancellationToken)
    {
        List<(BlockReason, string)> found = [];
        string? denial = await FindLeaderDenialAsync(reachable, cancellationToken);
        if (denial is not null)
        {
            found.Add((BlockReason.EtcdUnreachable,
                $"etcd denied the operator access: {denial}. {access.OnDeniedBySource(layout)}"));
        }

        MemberReport[] reports = [.. reachable.Select(each => each.Report!)];
        var preflight = new AdoptionPreflight(client, layout);
        found.AddRange(await preflight.RunAsync(originals, reports, access.Login?.Token, cancellationToken));
        return found;
    }

    /// <summary>Asks etcd's leader whether the operator's login has the root role. This separate query is needed
    /// because some etcd versions return their status to any caller.</summary>
    /// <returns>The error with which the leader denies access; null if it does not, if no leader is reachable, or if
    /// the leader does not answer this query.</returns>
    private async Task<string?> FindLeaderDenialAsync(QueryResult[] reachable, CancellationToken cancellationToken)
    {
        QueryResult? leader = Array.Find(reachable, each => each.Report!.Answer.LeaderId == each.Report.Answer.Id);
        if (leader is null)
            return null;
        try
        {
            MemberReport? report = await calls.AskAsync(leader.Endpoint, cancellationToken);
            return report?.Denial;
        }
        catch (MemberCallException exception)
        {
            return exception.Message;
        }
    }

    /// <summary>Chooses which of the failed queries to the adopted etcd cluster the status reports; null if no query
    /// has failed. A rejected certificate or login comes first, because it names a more specific cause than a failed
    /// connection does.</summary>
    private static QueryResult? FailedQueryToReport(QueryResult[] results)
    {
        QueryResult? untrusted = Array.Find(results, each => each.Problem is { IsUntrusted: true });
        QueryResult? denied = Array.Find(results, each => each.Problem is { IsDenied: true });
        return untrusted ?? denied ?? Array.Find(results, each => each.Problem is not null);
    }

    /// <summary>Finds the problems that the responses of the etcd members show: an endpoint of another cluster, an
    /// unsupported version, no reachable member, or no quorum.</summary>
    /// <param name="id">The cluster ID that all endpoints are expected to report.</param>
    /// <param name="recordedId">The cluster ID in the KvCluster's status; 0 if none has been recorded yet.</param>
    /// <param name="configured">The results of querying the endpoints in the spec.</param>
    /// <param name="reachable">One response from each original member that responded.</param>
    /// <param name="loginAdvice">The advice for users about a rejected login; null if no login was rejected.</param>
    private static IEnumerable<(BlockReason, string)> FindProblems(
        ulong id, ulong recordedId, QueryResult[] configured, QueryResult[] reachable, string? loginAdvice)
    {
        QueryResult? another =
            Array.Find(configured, each => each.Report is { } report && report.Answer.ClusterId != id);
        if (another is not null)
        {
            string theirs = RecordConverter.FormatId(another.Report!.Answer.ClusterId);
            yield return (BlockReason.EtcdIsAnother,
                $"{another.Endpoint.Address} belongs to the etcd cluster {theirs}, not to " +
                $"{RecordConverter.FormatId(id)}. Check spec.bootstrap.fromEtcd.endpoints.");
        }

        QueryResult? unsupported = Array.Find(reachable, each => !IsSupported(each.Report!.Answer.Version));
        if (unsupported?.Report?.Answer is { } unknown)
        {
            string known = string.Join(", ", SupportedVersions.Select(version => version.ToString(fieldCount: 2)));
            yield return (BlockReason.EtcdUnsupported,
                $"The etcd cluster runs version {unknown.Version}, which cannot be adopted. " +
                $"Supported versions: {known}.");
        }

        QueryResult? silent = FailedQueryToReport(configured);
        if (reachable.Length == 0 && silent is { Problem: { } problem })
        {
            BlockReason reason = problem.IsUntrusted ? BlockReason.EtcdUntrusted : BlockReason.EtcdUnreachable;
            Uri address = silent.Endpoint.Address;
            string message = problem.IsDenied
                ? $"The etcd member {address} denied the operator access: {problem.Message}. {loginAdvice}"
                : "The operator cannot connect to the etcd cluster. Check spec.bootstrap.fromEtcd. " +
                    $"Error from {address}: {problem.Message}";
            yield return (reason, message);
        }
        else if (recordedId == 0 && reachable.All(each => each.Report!.Members is null))
        {
            yield return (BlockReason.EtcdUnreachable,
                "The reachable etcd members have no quorum. Repair the etcd cluster first.");
        }
    }

    /// <summary>Checks that the original etcd members use the same peer URL scheme (http or https) as the operator's
    /// members, because a new member could otherwise never catch up. Only the first mismatch is reported.</summary>
    private static IEnumerable<(BlockReason, string)> FindPeerSchemeProblems(
        ClusterLayout layout, MemberListItem[] originals)
    {
        string what = layout.HasPeerTls
            ? "does not use TLS. Recreate this KvCluster without spec.tls.peer."
            : "uses TLS. Recreate this KvCluster with spec.tls.peer and certificates from etcd's peer CA.";
        return originals
            .Where(member => !member.PeerUrl.StartsWith($"{layout.PeerScheme}:", StringComparison.OrdinalIgnoreCase))
            .Take(1)
            .Select(member => (BlockReason.EtcdUntrusted, $"The etcd cluster's peer URL {member.PeerUrl} {what}"));
    }

    private static bool IsSupported(string version) =>
        Version.TryParse(version.Split('-', '+')[0], out Version? parsed) &&
        SupportedVersions.Any(known => known.Major == parsed.Major && known.Minor == parsed.Minor);

    private static MemberReport Rename(MemberReport report) =>
        report with { Answer = report.Answer with { Member = NameOf(report.Answer.Id) } };

    /// <summary>Returns the members of the etcd cluster that the operator does not manage, according to the member list
    /// with the highest Raft term. Returns null if no member of that cluster returned a list.</summary>
    private static MemberListItem[]? OriginalMembersIn(
        ClusterLayout layout, ulong clusterId, IReadOnlyList<MemberReport> reports)
    {
        MemberReport? newest = reports
            .Where(report => report.Answer.ClusterId == clusterId && report.Members is not null)
            .OrderByDescending(report => report.Answer.Term)
            .FirstOrDefault();
        if (newest?.Members is not { } members)
            return null;
        return [.. members.Where(member => layout.MemberAt(member.PeerUrl) is null)];
    }

    /// <summary>The advertised client URLs of members that did not respond at the spec's endpoints.</summary>
    private static IEnumerable<string> UrlsOfUnreached(
        MemberListItem[] originals, EtcdSource spec, QueryResult[] configured) =>
        originals
            .Where(member => configured.All(each => each.Report?.Answer.Id != member.Id))
            .SelectMany(member => member.ClientUrls)
            .Where(url => Uri.TryCreate(url, UriKind.Absolute, out _))
            .Except(spec.Endpoints)
            .Distinct(StringComparer.Ordinal);

    private Task<QueryResult[]> AskAsync(
        IEnumerable<string> urls, TlsCredentials? trust, AddressRanges? ranges, CancellationToken cancellationToken) =>
        Task.WhenAll(
            urls.Select(url => AskAsync(new Uri(UrlLogins.RemoveFrom(url)), trust, ranges, cancellationToken)));

    /// <summary>Asks one endpoint of the etcd cluster that the operator is taking over for its status and its member
    /// list. A failed call is returned in the result, and not thrown.</summary>
    /// <param name="trust">The CA and the client certificate for an HTTPS endpoint; null if there are none.</param>
    /// <param name="ranges">The networks to which the operator may connect for this purpose; null allows all.</param>
    private async Task<QueryResult> AskAsync(
        Uri url, TlsCredentials? trust, AddressRanges? ranges, CancellationToken cancellationToken)
    {
        // A leading tilde marks the name of a member that the operator does not manage.
        var endpoint = new MemberEndpoint($"~{url.Authority}", url, url.Host)
        {
            Trust = url.Scheme == "https" ? trust : null,
            Login = access.Login,
            Ranges = ranges,
        };
        try
        {
            return new QueryResult(endpoint, await calls.AskForeignAsync(endpoint, cancellationToken), null);
        }
        catch (MemberCallException exception)
        {
            return new QueryResult(endpoint, null, exception);
        }
    }

    /// <summary>Reads the CA and the optional client certificate with which the operator connects to the etcd cluster
    /// that it takes over.</summary>
    /// <returns>Either the credentials, or the problem with their Secret. Both are null if the spec names no
    /// Secret.</returns>
    private async Task<(TlsCredentials? Trust, string? Problem)> ReadCredentialsAsync(
        ClusterLayout layout, EtcdSource spec, CancellationToken cancellationToken)
    {
        if (spec.TlsSecret is not { } name)
            return (null, null);

        V1Secret? secret = await client.GetAsync<V1Secret>(name, layout.Namespace, cancellationToken);
        if (secret is null)
            return (null, $"The Secret {name} does not exist.");
        var trust = new TlsCredentials(secret.Text("ca.crt"), secret.Text("tls.crt"), secret.Text("tls.key"));
        if (trust.Authorities.Length == 0)
            return (null, $"The Secret {name} is missing ca.crt.");
        bool hasCertificate = trust.Certificate.Length > 0;
        bool hasKey = trust.Key.Length > 0;
        if (hasCertificate != hasKey)
            return (null, $"The Secret {name} must have both tls.crt and tls.key, or neither.");
        return (trust, null);
    }

    /// <summary>The result of querying one endpoint. It holds either the member's report or the error.</summary>
    private sealed record QueryResult(MemberEndpoint Endpoint, MemberReport? Report, MemberCallException? Problem);
}

/// <summary>The result of querying an etcd cluster being adopted.</summary>
/// <param name="Observed">That cluster's ID, and the problems that block the adoption.</param>
/// <param name="Endpoints">The endpoints of the original etcd members that have responded.</param>
/// <param name="Reports">The responses of those members.</param>
internal sealed record SourceObservation(
    ObservedSource Observed, IReadOnlyList<MemberEndpoint> Endpoints, IReadOnlyList<MemberReport> Reports);
