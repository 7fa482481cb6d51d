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
internal sealed class KvCompactHandler(
    RequestProposer log, StoreMaintenance maintenance, Authorizer authorizer, ResponseHeaders headers)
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
        long revision;
        try
        {
            (_, revision) = await log.ProposeAsync(new InternalRaftRequest { Compaction = request }, caller);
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
        return new CompactionResponse { Header = headers.At(revision) };
    }
}
