using System.Text.Json.Nodes;
using Kv.Plugin.Kube;
using Kvoperator;

namespace Kv.Plugin.Store;

/// <summary>Builds what <c>top</c> prints for scripts. Scripts rely on the names, so fields may only be added.
/// </summary>
internal static class UsageFacts
{
    public static JsonObject Of(IEnumerable<PrefixRow> prefixes, IEnumerable<QuotaRow> quotas) => new()
    {
        ["prefixes"] = JsonPaths.ArrayOf(prefixes, OfPrefix),
        ["quotas"] = JsonPaths.ArrayOf(quotas, OfQuota),
    };

    public static JsonObject Of(IEnumerable<CallerRow> callers) =>
        JsonPaths.Nest("callers", JsonPaths.ArrayOf(callers, OfCaller));

    private static JsonObject OfPrefix(PrefixRow row) => new()
    {
        ["prefix"] = row.Prefix,
        ["keys"] = row.Keys,
        ["bytes"] = row.Bytes,
        ["writes"] = row.OldRevisions,
        ["historyBytes"] = row.HistoryBytes,
    };

    private static JsonObject OfQuota(QuotaRow row) => new()
    {
        ["prefix"] = row.Usage.Prefix,
        ["bytes"] = row.Usage.Bytes,
        ["bytesMax"] = row.BytesMax,
        ["historyBytes"] = row.Usage.HistoryBytes,
        ["historyBytesMax"] = row.HistoryBytesMax,
        ["exceeded"] = row.IsExceeded,
        ["onlyWarns"] = row.OnlyWarns,
    };

    private static JsonObject OfCaller(CallerRow row) => new()
    {
        ["caller"] = row.Name,
        ["kind"] = row.Kind,
        ["requests"] = row.Requests,
        ["responseBytes"] = row.ResponseBytes,
    };
}
