using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Problems;
using Kvoperator;

namespace Kv.Operator.Clusters.Preparing.ForMembers;

/// <summary>Describes the prefixes that have reached their quotas. The messages have no sizes, because each change of a
/// message is a write to the API server. Each prefix is in quotation marks, by which the plugin's report
/// recognizes it and leaves it out.</summary>
internal static class ExceededQuotas
{
    private const int NamedMax = 5;

    public static Assessment[] Of(IEnumerable<QuotaRow> quotas) =>
        [.. quotas.Where(each => each.IsExceeded).GroupBy(each => each.OnlyWarns).Select(Describe)];

    public static Assessment[] StoredIn(KvClusterStatus? status) =>
    [
        .. (status?.Problems ?? [])
            .Where(each => each.Reason is nameof(ObservedKinds.PrefixFull) or nameof(ObservedKinds.PrefixOverQuota))
            .Select(each => Assessment.Problem(each.Reason, each.Message)),
    ];

    private static Assessment Describe(IGrouping<bool, QuotaRow> byOnlyWarns)
    {
        string[] prefixes =
            [.. byOnlyWarns.Select(each => $"\"{each.Usage?.Prefix}\"").Order(StringComparer.Ordinal)];
        string more = prefixes.Length > NamedMax ? $" and {prefixes.Length - NamedMax} more" : "";
        string subject = prefixes is [var only]
            ? $"The prefix {only} has reached its quota"
            : $"The prefixes {string.Join(", ", prefixes.Take(NamedMax))}{more} have reached their quotas";
        Assessment problem = byOnlyWarns.Key
            ? Assessment.Problem(ObservedKinds.PrefixOverQuota.Reason, $"{subject}, but the mode Warn allows writes.")
            : Assessment.Problem(ObservedKinds.PrefixFull.Reason, $"{subject}, so new keys there are refused.");
        return problem.Shorten();
    }
}
