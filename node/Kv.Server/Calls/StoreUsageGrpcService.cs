using Grpc.Core;
using Kv.Server.Tokens;
using Kv.Server.Usage;
using Kv.Store;
using Kvoperator;

namespace Kv.Server.Calls;

/// <summary>Reports the store's usage by prefix and by caller, and receives the prefix quotas from the operator; see
/// <see cref="QuotaFile"/>.</summary>
internal sealed class StoreUsageGrpcService(MvccStore store, MemberUsage usage, Authorizer authorizer)
    : StoreUsage.StoreUsageBase
{
    private const int RowsMax = 1000;

    public override async Task<PrefixesResponse> Prefixes(PrefixesRequest request, ServerCallContext context)
    {
        byte[] root = request.Prefix.ToByteArray();
        Caller caller = await authorizer.RequireReadAsync(
            context, root.Length > 0 ? root : [0], PrefixRule.EndOf(root) is { Length: > 0 } end ? end : [0]);
        if (request is not { Depth: >= 0 and <= PrefixRule.DepthMax, Limit: >= 0 and <= RowsMax }
            || request.Separator is not ("" or [< '\x80']) || root.Length > PrefixRule.PrefixBytesMax)
        {
            throw Refusal(
                StatusCode.InvalidArgument,
                $"the depth must be at most {PrefixRule.DepthMax}, the limit at most {RowsMax}, the prefix at most "
                + $"{PrefixRule.PrefixBytesMax} bytes long, and the separator one ASCII character");
        }

        var rule = new PrefixRule(
            request.Depth > 0 ? request.Depth : usage.Rule.Depth,
            request.Separator is [var given] ? (byte)given : (byte)'/');
        int rowsMax = request.Limit > 0 ? request.Limit : MemberUsage.PrefixesMax;
        bool isRoot = authorizer.IsRoot(caller);
        return await LongReadLane.Shared.RunAsync(
            () => Report(root, rule, rowsMax, isRoot), this, context.CancellationToken);
    }

    public override async Task<SetQuotasResponse> SetQuotas(SetQuotasRequest request, ServerCallContext context)
    {
        await authorizer.RequireRootAsync(context);
        if (usage.File.IsUserFile)
            throw Refusal(StatusCode.FailedPrecondition, "this member takes its quotas from --prefix-quotas-file");
        try
        {
            return await LongReadLane.Shared.RunAsync(Store, this, context.CancellationToken);
        }
        catch (FormatException fault)
        {
            throw Refusal(StatusCode.InvalidArgument, $"invalid quotas: {fault.Message}");
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw Refusal(StatusCode.Unavailable, $"the quotas are in force, but cannot be stored: {fault.Message}");
        }

        SetQuotasResponse Store()
        {
            usage.File.Store(request.Quotas);
            return new SetQuotasResponse();
        }
    }

    private static RpcException Refusal(StatusCode code, string why) => new(new Status(code, why));

    private static PrefixRow RowOf(ReadOnlySpan<byte> prefix, in KeyUsage used, string mask = "") => new()
    {
        Prefix = MemberUsage.NameOf(prefix),
        MaskedPrefix = mask,
        Keys = used.Keys,
        Bytes = used.Bytes,
        OldRevisions = used.OldRevisions,
        HistoryBytes = used.HistoryBytes,
    };

    private PrefixesResponse Report(byte[] root, PrefixRule rule, int rowsMax, bool isRoot) => new()
    {
        Prefixes =
        {
            (rule.Depth > 0 ? store.Usage.Divide(root, rule, rowsMax) : [])
                .Select(each => RowOf(each.Prefix.Span, each.Usage, usage.HidesNames ? CallerUsage.Hidden : "")),
        },
        Quotas =
        {
            usage.Quotas.Read().Where(each => each.Quota.Start.AsSpan().StartsWith(root)).Select(each => new QuotaRow
            {
                Usage = RowOf(each.Quota.Start, each.Usage),
                BytesMax = each.Quota.Bytes,
                HistoryBytesMax = each.Quota.HistoryBytes,
                OnlyWarns = each.Quota.OnlyWarns,
                IsExceeded = each.Quota.IsExceededBy(each.Usage),
            }),
        },
        Callers =
        {
            (isRoot ? usage.Callers.Rows : []).Select(each => new CallerRow
            {
                Kind = each.Kind, Name = each.Name, Requests = each.Requests, ResponseBytes = each.ResponseBytes,
            }),
        },
    };
}
