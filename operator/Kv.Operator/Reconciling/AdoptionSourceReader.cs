using System.Globalization;
using System.Text;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Members;
using Kv.Operator.Objects;
using Kv.Operator.Planning;

namespace Kv.Operator.Reconciling;

/// <summary>Queries an etcd cluster being adopted, at the spec's endpoints and at the members' advertised client URLs.
/// A response is trusted only if it has the expected cluster ID.</summary>
internal sealed class AdoptionSourceReader(IKubernetesClient client, IMemberClient calls, ClusterAccess access)
{
    /// <summary>The etcd minor versions that kv-node is known to be able to join.</summary>
    private static readonly Version[] Known = [new(3, 5)];

    /// <summary>The operator's name for a member that it does not manage.</summary>
    public static string NameOf(ulong id) => "~" + id.ToString("x", CultureInfo.InvariantCulture);

    /// <summary>Returns null if no adoption is in progress.</summary>
    /// <param name="ours">The responses of the operator's own members in this reconcile.</param>
    public async Task<SourceObservation?> LookAsync(
        ClusterLayout layout,
        DesiredCluster desired,
        ClusterRecord record,
        IReadOnlyList<MemberReport> ours,
        CancellationToken cancellationToken)
    {
        bool isAsked = desired is { Adopts: true, IsDeleting: false, Problem: null } && record.AdoptedAt is null;
        if (!isAsked)
            return null;

        MemberListItem[]? others = OthersIn(layout, record.ClusterId, ours);
        if (others is { Length: 0 })
            return new SourceObservation(new ObservedSource(record.ClusterId), [], []);

        EtcdSource spec = layout.Spec.Bootstrap!.FromEtcd!;
        (TlsCredentials? trust, string? fault) = await TrustAsync(layout, spec, cancellationToken);
        if (fault is not null)
            return SourceObservation.Of(Obstacle.EtcdUntrusted, fault);

        AddressRanges? ranges = layout.Defaults.AdoptionRanges;
        Asked[] named = await AskAsync(spec.Endpoints, trust, ranges, cancellationToken);
        ulong id = record.ClusterId != 0
            ? record.ClusterId
            : named.Select(each => each.Report?.Answer.ClusterId ?? 0).FirstOrDefault(each => each != 0);
        others ??= OthersIn(layout, id, [.. named.Select(each => each.Report).OfType<MemberReport>()]);
        Asked[] all =
            [.. named, .. await AskAsync(UrlsOfUnreached(others ?? [], spec, named), trust, ranges, cancellationToken)];
        Asked[] good =
        [
            .. all.Where(each => each.Report is { } report && report.Answer.ClusterId == id &&
                    (others is null || others.Any(line => line.Id == report.Answer.Id)))
                .DistinctBy(each => each.Report!.Answer.Id),
        ];
        string? advice = all.Any(each => each.Fault is { IsDenied: true }) ? access.OnDeniedBySource(layout) : null;
        ObservedSource observed = Judge(id, record.ClusterId, named, good, advice);
        return new SourceObservation(
            observed.Obstacle is null ? JudgePeers(layout, observed, others ?? []) : observed,
            [.. good.Select(each => each.Endpoint with { Member = NameOf(each.Report!.Answer.Id) })],
            [.. good.Select(each => Rename(each.Report!))]);
    }

    /// <param name="advice">What to do about a rejected login; null if none was rejected.</param>
    private static ObservedSource Judge(ulong id, ulong latched, Asked[] named, Asked[] good, string? advice)
    {
        Asked? another = Array.Find(named, each => each.Report is { } report && report.Answer.ClusterId != id);
        if (another is not null)
        {
            string theirs = StatusRecord.FormatId(another.Report!.Answer.ClusterId);
            return new ObservedSource(id)
            {
                Obstacle = Obstacle.EtcdIsAnother,
                Trouble =
                    $"{another.Endpoint.Address} belongs to the etcd cluster {theirs}, not to " +
                    $"{StatusRecord.FormatId(id)}. Check spec.bootstrap.fromEtcd.endpoints.",
            };
        }

        ObservedMemberStatus? unknown = Array.Find(good, each => !IsKnown(each.Report!.Answer.Version))?.Report!.Answer;
        if (unknown is not null)
        {
            string known = string.Join(", ", Known.Select(version => version.ToString(fieldCount: 2)));
            return new ObservedSource(id)
            {
                Obstacle = Obstacle.EtcdUnsupported,
                Trouble =
                    $"The etcd cluster runs version {unknown.Version}, which cannot be adopted. " +
                    $"Supported versions: {known}.",
            };
        }

        Asked? silent = Array.Find(named, each => each.Fault is { IsUntrusted: true })
            ?? Array.Find(named, each => each.Fault is { IsDenied: true })
            ?? Array.Find(named, each => each.Fault is not null);
        if (good.Length == 0 && silent is { Fault: { } fault })
        {
            return new ObservedSource(id)
            {
                Obstacle = fault.IsUntrusted ? Obstacle.EtcdUntrusted : Obstacle.EtcdUnreachable,
                Trouble = fault.IsDenied
                    ? $"The etcd member {silent.Endpoint.Address} denied the operator access: {fault.Message}. {advice}"
                    : "The operator cannot connect to the etcd cluster. Check spec.bootstrap.fromEtcd. " +
                        $"Error from {silent.Endpoint.Address}: {fault.Message}",
            };
        }

        bool isMute = latched == 0 && good.All(each => each.Report!.Members is null);
        return isMute
            ? new ObservedSource(id)
            {
                Obstacle = Obstacle.EtcdUnreachable,
                Trouble = "The reachable etcd members have no quorum. Repair the etcd cluster first.",
            }
            : new ObservedSource(id);
    }

    /// <summary>Checks that the original members use the same peer URL scheme. Otherwise a new member could never catch
    /// up.</summary>
    private static ObservedSource JudgePeers(ClusterLayout layout, ObservedSource observed, MemberListItem[] others)
    {
        string scheme = layout.PeerScheme + "://";
        MemberListItem? other = Array.Find(
            others, line => !line.PeerUrl.StartsWith(scheme, StringComparison.OrdinalIgnoreCase));
        if (other is null)
            return observed;

        string what = layout.HasPeerTls
            ? "does not use TLS. Recreate this KvCluster without spec.tls.peer."
            : "uses TLS. Recreate this KvCluster with spec.tls.peer and certificates from etcd's peer CA.";
        return observed with
        {
            Obstacle = Obstacle.EtcdUntrusted,
            Trouble = $"The etcd cluster's peer URL {other.PeerUrl} {what}",
        };
    }

    private static bool IsKnown(string version) =>
        Version.TryParse(version.Split('-', '+')[0], out Version? parsed) &&
        Known.Any(known => known.Major == parsed.Major && known.Minor == parsed.Minor);

    private static MemberReport Rename(MemberReport report) =>
        report with { Answer = report.Answer with { Member = NameOf(report.Answer.Id) } };

    /// <summary>The member list entries of the original members; null if no member returned the list.</summary>
    private static MemberListItem[]? OthersIn(
        ClusterLayout layout, ulong clusterId, IReadOnlyList<MemberReport> reports) =>
        reports.Where(report => report.Answer.ClusterId == clusterId && report.Members is not null)
            .OrderByDescending(report => report.Answer.Term)
            .FirstOrDefault()?.Members!
            .Where(line => layout.MemberAt(line.PeerUrl) is null).ToArray();

    /// <summary>The advertised client URLs of members that did not respond at the spec's endpoints.</summary>
    private static IEnumerable<string> UrlsOfUnreached(MemberListItem[] others, EtcdSource spec, Asked[] named) =>
        others
        .Where(line => named.All(each => each.Report?.Answer.Id != line.Id))
        .SelectMany(line => line.ClientUrls)
        .Where(url => Uri.TryCreate(url, UriKind.Absolute, out _))
        .Except(spec.Endpoints).Distinct(StringComparer.Ordinal);

    private Task<Asked[]> AskAsync(
        IEnumerable<string> urls, TlsCredentials? trust, AddressRanges? ranges, CancellationToken cancellationToken) =>
        Task.WhenAll(urls.Select(url => AskAsync(new Uri(url), trust, ranges, cancellationToken)));

    private async Task<Asked> AskAsync(
        Uri url, TlsCredentials? trust, AddressRanges? ranges, CancellationToken cancellationToken)
    {
        var endpoint = new MemberEndpoint($"~{url.Authority}", url, url.Host)
        {
            Trust = url.Scheme == "https" ? trust : null,
            Login = access.Login,
            Ranges = ranges,
        };
        try
        {
            return new Asked(endpoint, await calls.AskForeignAsync(endpoint, cancellationToken), null);
        }
        catch (MemberCallException fault)
        {
            return new Asked(endpoint, null, fault);
        }
    }

    private async Task<(TlsCredentials? Trust, string? Fault)> TrustAsync(
        ClusterLayout layout, EtcdSource spec, CancellationToken cancellationToken)
    {
        if (spec.TlsSecret is not { } name)
            return (null, null);

        V1Secret? secret = await client.GetAsync<V1Secret>(name, layout.Namespace, cancellationToken);
        if (secret is null)
            return (null, $"The Secret {name} does not exist.");
        string Text(string key) =>
            secret.Data is { } data && data.TryGetValue(key, out byte[]? bytes) ? Encoding.UTF8.GetString(bytes) : "";
        var trust = new TlsCredentials(Text("ca.crt"), Text("tls.crt"), Text("tls.key"));
        if (trust.Authorities.Length == 0)
            return (null, $"The Secret {name} is missing ca.crt.");
        return trust.Certificate.Length > 0 == trust.Key.Length > 0
            ? (trust, null)
            : (null, $"The Secret {name} must have both tls.crt and tls.key, or neither.");
    }

    private sealed record Asked(MemberEndpoint Endpoint, MemberReport? Report, MemberCallException? Fault);
}

/// <summary>The result of querying an etcd cluster being adopted.</summary>
internal sealed record SourceObservation(
    ObservedSource Observed, IReadOnlyList<MemberEndpoint> Endpoints, IReadOnlyList<MemberReport> Reports)
{
    public static SourceObservation Of(Obstacle obstacle, string trouble) =>
        new(new ObservedSource(0) { Obstacle = obstacle, Trouble = trouble }, [], []);
}
