using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Recording;
using Kv.Operator.Members;
using Kv.Operator.Problems;
using Kvoperator;

namespace Kv.Operator.Clusters.Preparing.ForMembers;

/// <summary>Sends spec.prefixQuotas to a cluster's members, and reads which prefixes are large or full.
/// <para>Each member reports a fingerprint of its quotas with its status. If that fingerprint differs from the spec's,
/// the member is sent the quotas, and stores them in its data directory. So no pod has to change, and a learner has its
/// quotas before the same pass can promote it. A failure is reported as a problem, and does not stop the plan.</para>
/// </summary>
public sealed class PrefixQuotaKeeper
{
    public const string NotEnforced = nameof(ObservedKinds.QuotasNotEnforced);

    private const int RowsMax = 10;

    private static readonly TimeSpan ReadInterval = TimeSpan.FromMinutes(1);

    /// <summary>A cluster with quotas is read more often, because a full prefix is an outage for its tenant.</summary>
    private static readonly TimeSpan ReadIntervalWithQuotas = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);

    /// <summary>The interval at which the event about a member that still lacks its prefix quotas is published again,
    /// because Kubernetes deletes an event after an hour.</summary>
    private static readonly TimeSpan ReportInterval = TimeSpan.FromMinutes(30);

    private readonly Dictionary<string, (DateTimeOffset At, string Fingerprint, string Why)> _failed = [];
    private (DateTimeOffset At, string Why) _reported = (default, "");
    private DateTimeOffset _readAt;
    private Assessment[]? _exceeded;
    private volatile IReadOnlyList<PrefixRow> _largest = [];

    /// <summary>The key prefixes that use the most space in the store. Any thread may read this property.</summary>
    public IReadOnlyList<PrefixRow> Largest => _largest;

    /// <summary>Formats spec.prefixQuotas as the text that is sent to the members; empty if there are no quotas. The
    /// text is JSON. Members parse it as YAML, and JSON is valid YAML.</summary>
    public static string TextOf(IList<PrefixQuotaSpec>? quotas) => quotas is not { Count: > 0 }
        ? ""
        : $"[{string.Join(",\n", quotas.Select(JsonOf))}]";

    /// <summary>Sends spec.prefixQuotas, the storage limits for key prefixes, to each member that reports other limits,
    /// and publishes a warning event if a member does not take them. From time to time this method also reads which
    /// prefixes use the most space, for the operator's status page.</summary>
    /// <returns>The problems with the quotas, for the cluster's status.</returns>
    public async Task<Assessment[]> KeepAsync(
        ClusterLayout layout,
        Observation observation,
        IMemberCalls calls,
        IClusterEvents events,
        CancellationToken token)
    {
        V1KvCluster cluster = layout.Cluster;
        DateTimeOffset now = observation.Observed.Now;
        string text = TextOf(cluster.Spec.PrefixQuotas);
        string?[] problems = cluster.Spec.Paused == true
            ? []
            : await Task.WhenAll(
                observation.Observed.Answers.Select(each => SendAsync(each, text, observation, calls, token)));
        string why = string.Join(' ', problems.OfType<string>());
        if (why.Length > 0 && (why != _reported.Why || now - _reported.At > ReportInterval))
        {
            events.Publish(cluster, isWarning: true, NotEnforced, why);
            _reported = (now, why);
        }

        await ReadIfDueAsync(text is "" ? ReadInterval : ReadIntervalWithQuotas, observation, calls, token);

        // Such a cluster has no tenants to refuse, and no member that could report the end of the problem.
        if (layout.IsAsleep || layout.IsStandby)
            _exceeded = [];

        // The status keeps what an earlier operator process has read, until a member answers this one.
        Assessment[] exceeded = _exceeded ?? ExceededQuotas.StoredIn(cluster.Status);
        return why.Length == 0 ? exceeded : [.. exceeded, Assessment.Problem(NotEnforced, why).Shorten()];
    }

    private async Task ReadIfDueAsync(
        TimeSpan interval, Observation observation, IMemberCalls calls, CancellationToken token)
    {
        DateTimeOffset now = observation.Observed.Now;
        if (now - _readAt < interval || observation.PreferredEndpoint(isOwn: true) is not { } voter)
            return;
        _readAt = now;

        // A member that reports nothing about quotas runs etcd or an earlier release, and cannot list its prefixes.
        bool countsPrefixes =
            observation.Observed.Answers.Any(each => each.Member == voter.Member && each.Quotas is not null);
        PrefixesResponse? usage = countsPrefixes ? await ReadAsync(voter, calls, token) : new PrefixesResponse();
        _largest = [.. usage?.Prefixes.OrderByDescending(each => each.Bytes + each.HistoryBytes).Take(RowsMax) ?? []];
        if (usage is not null)
            _exceeded = ExceededQuotas.Of(usage.Quotas);
    }

    /// <summary>Formats one item of spec.prefixQuotas as the JSON object that the members expect.</summary>
    private static string JsonOf(PrefixQuotaSpec quota)
    {
        var json = new JsonObject { ["prefix"] = quota.Prefix, ["size"] = quota.Size, ["mode"] = $"{quota.Mode}" };
        if (quota.HistorySize is { } history)
            json["historySize"] = history;
        return json.ToJsonString();
    }

    /// <summary>Asks a member how much space its key prefixes use. The result is null if the call fails.</summary>
    private static async Task<PrefixesResponse?> ReadAsync(
        MemberEndpoint voter, IMemberCalls calls, CancellationToken token)
    {
        try
        {
            return await calls.CallAsync(
                voter,
                "list its prefixes",
                async (invoker, options) =>
                    await new StoreUsage.StoreUsageClient(invoker).PrefixesAsync(new(), options),
                token);
        }
        catch (MemberCallException)
        {
            return null; // No event is needed, because the status already reports a member that does not answer.
        }
    }

    /// <summary>Sends the spec's quotas for key prefixes to a member, if the member reports other quotas.</summary>
    /// <param name="text">The quotas as JSON; empty if the spec has none.</param>
    /// <returns>A sentence that says why the member lacks the quotas; null if there is no problem, or if the member has
    /// no address to send them to.</returns>
    private async Task<string?> SendAsync(
        ObservedMemberStatus member, string text, Observation observation, IMemberCalls calls, CancellationToken token)
    {
        // A member reports its quotas as a fingerprint, which is the start of their SHA-256 hash, or "none".
        string wanted =
            text is "" ? "none" : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)))[..16];

        // If the spec has no quotas, a member is left alone if it cannot enforce quotas or has them from its own file.
        bool isLeftAlone = text is "" && member.Quotas is null or "file";
        if (member.Quotas == wanted || isLeftAlone)
            return null;
        if (observation.EndpointOf(member.Member) is not { } endpoint)
            return null;
        if (member.Quotas is null)
        {
            return $"{member.Member} is etcd or an earlier release, which does not enforce spec.prefixQuotas. " +
                "Upgrade the cluster, or finish the adoption.";
        }

        DateTimeOffset now = observation.Observed.Now;

        // If sending the same quotas has failed a moment ago, that error is returned without another call.
        lock (_failed)
        {
            var last = _failed.GetValueOrDefault(member.Member);
            if (last.Fingerprint == wanted && now - last.At < RetryInterval)
                return last.Why;
            _failed.Remove(member.Member);
        }

        try
        {
            await calls.CallAsync(
                endpoint,
                "take spec.prefixQuotas",
                async (invoker, options) =>
                    await new StoreUsage.StoreUsageClient(invoker).SetQuotasAsync(new() { Quotas = text }, options),
                token);
            return null;
        }
        catch (MemberCallException exception)
        {
            lock (_failed)
                _failed[member.Member] = (now, wanted, $"{exception.Message}.");
            return $"{exception.Message}.";
        }
    }
}
