using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Server.Consensus;
using Kv.Server.Maintenance;
using Kv.Server.Tokens;
using Kv.Store;

namespace Kv.Server.Calls;

/// <summary>Handles KV.Compact. The request goes through the Raft log, and each member then compacts in the background.
/// </summary>
/// <param name="history">Null unless the member compacts by itself to free space.</param>
internal sealed class KvCompactHandler(
    RequestProposer log,
    StoreMaintenance maintenance,
    Authorizer authorizer,
    ResponseHeaders headers,
    HistoryMonitor? history = null)
{
    private static readonly Method<CompactionRequest, CompactionResponse> Compact = new(
        MethodType.Unary,
        "etcdserverpb.KV",
        "Compact",
        Marshallers.Create(static message => message.ToByteArray(), CompactionRequest.Parser.ParseFrom),
        Marshallers.Create(static message => message.ToByteArray(), CompactionResponse.Parser.ParseFrom));

    private static readonly Status AlreadyCompacted = GrpcErrors.ToStatus(KvError.Compacted);

    public ServerServiceDefinition Bind() =>
        ServerServiceDefinition.CreateBuilder().AddMethod(Compact, AnswerAsync).Build();

    private async Task<CompactionResponse> AnswerAsync(CompactionRequest request, ServerCallContext context)
    {
        Caller caller = await authorizer.RequireRootAsync(context);
        await authorizer.RequireWritableAsync();
        bool isNew = request.Revision > history?.RequestedRevision;
        ResponseHeader header;
        try
        {
            (_, long revision) = await log.ProposeAsync(new InternalRaftRequest { Compaction = request }, caller);
            header = headers.At(revision);
        }
        catch (RpcException refused) when (
            refused.Status.Equals(AlreadyCompacted) && isNew && request.Revision <= history?.FreedRevision)
        {
            // Only a member's own compaction has come first. etcd would accept this request, and a client that
            // compacts on a schedule, such as Kubernetes' API server, would report the error as a failure.
            header = headers.Now();
        }
        catch (RpcException refused) when (request.Physical && refused.Status.Equals(AlreadyCompacted))
        {
            // As in etcd, a repeated physical compaction returns its error only after the earlier compaction has
            // finished.
            await maintenance.UntilCompactedAsync(request.Revision, context.Deadline, context.CancellationToken);
            throw;
        }

        if (request.Physical)
            await maintenance.UntilCompactedAsync(request.Revision, context.Deadline, context.CancellationToken);
        return new CompactionResponse { Header = header };
    }
}
