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
    private static readonly Version[] Known = [new(3, 5), new(3, 6), new(3, 7)];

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
        (TlsCredentials? trust, string? problem) = await TrustAsync(layout, spec, cancellationToken);
        if (problem is not null)
            return new SourceObservation(Summarize(0, [(BlockReason.EtcdUntrusted, problem)]), [], []);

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
        string? advice = all.Any(each => each.Problem is { IsDenied: true }) ? access.OnDeniedBySource(layout) : null;
        List<(BlockReason, string)> found =
        [
            .. await AdoptionOwners.FindAsync(client, others ?? [], cancellationToken),
            .. Judge(id, record.ClusterId, named, good, advice),
            .. JudgePeers(layout, others ?? []),
        ];
        if (record.ClusterId == 0)
            found.AddRange(await PreflightAsync(layout, others ?? [], good, cancellationToken));
        return new SourceObservation(
            Summarize(id, found),
            [.. good.Select(each => each.Endpoint with { Member = NameOf(each.Report!.Answer.Id) })],
            [.. good.Select(each => Rename(each.Report!))]);
    }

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

    private async Task<List<(BlockReason, string)>> PreflightAsync(
        ClusterLayout layout, MemberListItem[] others, Asked[] good, CancellationToken cancellationToken)
    {
        List<(BlockReason, string)> found = [];
        try
        {
            // Some versions tell any caller their status, so only this shows whether the login is good enough.
            if (Array.Find(good, each => each.Report!.Answer.LeaderId == each.Report.Answer.Id) is { } leader &&
                (await calls.AskAsync(leader.Endpoint, cancellationToken))?.Denial is { } denial)
            {
                throw new MemberCallException(denial);
            }
        }
        catch (MemberCallException exception)
        {
            found.Add((BlockReason.EtcdUnreachable,
                $"etcd denied the operator access: {exception.Message}. {access.OnDeniedBySource(layout)}"));
        }

        MemberReport[] reports = [.. good.Select(each => each.Report!)];
        var preflight = new AdoptionPreflight(client, layout);
        return [.. found, .. await preflight.RunAsync(others, reports, access.Login?.Token, cancellationToken)];
    }

    /// <param name="advice">What to do about a rejected login; null if none was rejected.</param>
    private static IEnumerable<(BlockReason, string)> Judge(
        ulong id, ulong latched, Asked[] named, Asked[] good, string? advice)
    {
        if (Array.Find(named, each => each.Report is { } report && report.Answer.ClusterId != id) is { } another)
        {
            string theirs = RecordConverter.FormatId(another.Report!.Answer.ClusterId);
            yield return (BlockReason.EtcdIsAnother,
                $"{another.Endpoint.Address} belongs to the etcd cluster {theirs}, not to " +
                $"{RecordConverter.FormatId(id)}. Check spec.bootstrap.fromEtcd.endpoints.");
        }

        if (Array.Find(good, each => !IsKnown(each.Report!.Answer.Version))?.Report!.Answer is { } unknown)
        {
            string known = string.Join(", ", Known.Select(version => version.ToString(fieldCount: 2)));
            yield return (BlockReason.EtcdUnsupported,
                $"The etcd cluster runs version {unknown.Version}, which cannot be adopted. " +
                $"Supported versions: {known}.");
        }

        Asked? silent = Array.Find(named, each => each.Problem is { IsUntrusted: true })
            ?? Array.Find(named, each => each.Problem is { IsDenied: true })
            ?? Array.Find(named, each => each.Problem is not null);
        if (good.Length == 0 && silent is { Problem: { } problem })
        {
            BlockReason reason = problem.IsUntrusted ? BlockReason.EtcdUntrusted : BlockReason.EtcdUnreachable;
            yield return (reason, problem.IsDenied
                ? $"The etcd member {silent.Endpoint.Address} denied the operator access: {problem.Message}. {advice}"
                : "The operator cannot connect to the etcd cluster. Check spec.bootstrap.fromEtcd. " +
                    $"Error from {silent.Endpoint.Address}: {problem.Message}");
        }
        else if (latched == 0 && good.All(each => each.Report!.Members is null))
        {
            yield return (BlockReason.EtcdUnreachable,
                "The reachable etcd members have no quorum. Repair the etcd cluster first.");
        }
    }

    /// <summary>Checks that the original members use the same peer URL scheme. Otherwise a new member could never catch
    /// up.</summary>
    private static IEnumerable<(BlockReason, string)> JudgePeers(ClusterLayout layout, MemberListItem[] others)
    {
        string what = layout.HasPeerTls
            ? "does not use TLS. Recreate this KvCluster without spec.tls.peer."
            : "uses TLS. Recreate this KvCluster with spec.tls.peer and certificates from etcd's peer CA.";
        return others
            .Where(line => !line.PeerUrl.StartsWith($"{layout.PeerScheme}:", StringComparison.OrdinalIgnoreCase))
            .Take(1).Select(line => (BlockReason.EtcdUntrusted, $"The etcd cluster's peer URL {line.PeerUrl} {what}"));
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
        catch (MemberCallException exception)
        {
            return new Asked(endpoint, null, exception);
        }
    }

    private async Task<(TlsCredentials? Trust, string? Problem)> TrustAsync(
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
        return trust.Certificate.Length > 0 == trust.Key.Length > 0
            ? (trust, null)
            : (null, $"The Secret {name} must have both tls.crt and tls.key, or neither.");
    }

    private sealed record Asked(MemberEndpoint Endpoint, MemberReport? Report, MemberCallException? Problem);
}

/// <summary>The result of querying an etcd cluster being adopted.</summary>
internal sealed record SourceObservation(
    ObservedSource Observed, IReadOnlyList<MemberEndpoint> Endpoints, IReadOnlyList<MemberReport> Reports);
