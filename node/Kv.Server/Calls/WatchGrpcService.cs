using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Server.Observers;
using Kv.Server.Tokens;
using Kv.Store.Watching;

namespace Kv.Server.Calls;

/// <summary>The Watch service. Each call runs as a <see cref="WatchSession"/>, which forwards the hub's responses
/// to the client without decoding them.</summary>
internal sealed class WatchGrpcService(WatchHub hub, Authorizer gate, WatchObserver observer)
{
    private static readonly Method<WatchRequest, WatchOutput> Watch = new(
        MethodType.DuplexStreaming,
        "etcdserverpb.Watch",
        "Watch",
        Marshallers.Create(
            static message => message.ToByteArray(),
            WatchRequest.Parser.ParseFrom),
        new Marshaller<WatchOutput>(Write, static _ => throw new NotSupportedException()));

    public ServerServiceDefinition Bind() =>
        ServerServiceDefinition.CreateBuilder().AddMethod(Watch, AnswerAsync).Build();

    private static void Write(WatchOutput output, SerializationContext context)
    {
        context.SetPayloadLength(output.EncodedBytes);
        output.WriteTo(context.GetBufferWriter());
        context.Complete();
    }

    private Task AnswerAsync(
        IAsyncStreamReader<WatchRequest> requests,
        IServerStreamWriter<WatchOutput> responses,
        ServerCallContext context) =>
        new WatchSession(hub, gate, observer, context).RunAsync(requests, responses);
}
