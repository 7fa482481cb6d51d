using Etcdserverpb;
using Google.Protobuf;
using Kv.Grpc;
using Kv.Peers.Wire;
using Kv.Primitives;
using Kv.Store.Leases;
using Kv.Wire;
using Leasepb;
using Microsoft.AspNetCore.Http;

namespace Kv.Peers.Inbound;

/// <summary>Handles lease requests that followers forward, because only the leader tracks lease expiry.</summary>
internal sealed class PeerLeaseHandler(IPeerMember member)
{
    private const string Protobuf = "application/protobuf";
    private const int BodyBytesMax = 64 * 1024;

    public async ValueTask<PlainResponse> KeepAliveAsync(PlainHttpCall call)
    {
        (LeaseKeepAliveRequest? request, PlainResponse? refusal) = await ReadAsync(call, LeaseKeepAliveRequest.Parser);
        if (request is null)
            return refusal!;
        PeerResult<long> answer = await member.KeepAliveAsync(request.ID, call.CancellationToken);
        return answer.IsRefused
            ? PlainResponse.Refuse(answer.Status, answer.Error)
            : Of(new LeaseKeepAliveResponse { ID = request.ID, TTL = answer.Value });
    }

    public async ValueTask<PlainResponse> KeepAllAliveAsync(PlainHttpCall call)
    {
        if (!HttpMethods.IsPost(call.Method))
            return PeerHttpHandler.OnlyPost();
        if (await call.ReadBodyAsync(BodyBytesMax) is not { } body || LeaseBatch.Decode(body) is not { } leases)
            return PlainResponse.Refuse(StatusCodes.Status400BadRequest, "invalid batch").With("Connection", "close");
        long[] ttls = await member.KeepAllAliveAsync(leases);
        return new PlainResponse(StatusCodes.Status200OK, "application/octet-stream", LeaseBatch.Encode(ttls));
    }

    /// <summary>Returns null if it has sent the response, or aborted the connection. etcd asks for the keys too, which
    /// are sent in pieces.</summary>
    public async ValueTask<PlainResponse?> TimeToLiveAsync(PlainHttpCall call)
    {
        (LeaseInternalRequest? request, PlainResponse? refusal) = await ReadAsync(call, LeaseInternalRequest.Parser);
        if (request is null)
            return refusal;
        if (request.LeaseTimeToLiveRequest is null)
        {
            call.Abort();
            return null;
        }

        PeerResult<LeaseTimeToLiveResponse> answer = await member.TimeToLiveAsync(
            request.LeaseTimeToLiveRequest, PeerHeaders.ReadIndexOf(call.RequestHeaders), call.CancellationToken);
        if (answer.IsRefused)
            return PlainResponse.Refuse(answer.Status, answer.Error);
        LeaseTimeToLiveResponse life = answer.Value!;
        life.Header ??= new ResponseHeader(); // the header must be present, even if empty
        byte[][] keys = request.LeaseTimeToLiveRequest.Keys
            ? await member.ListLeaseKeysAsync(life.ID, call.Memory, call.CancellationToken)
            : [];
        var response = new LeaseKeyList(Wrap(life, LeaseKeyList.SizeOf(keys)), keys);
        await call.WriteAsync(StatusCodes.Status200OK, Protobuf, response, response.EncodedBytes);
        return null;
    }

    // Encodes the start of a LeaseInternalResponse, up to the keys.
    private static byte[] Wrap(LeaseTimeToLiveResponse life, long keyBytes)
    {
        var writer = new ProtoWriter(stackalloc byte[ProtoWriter.FieldBytesMax]);
        writer.Begin(LeaseInternalResponse.LeaseTimeToLiveResponseFieldNumber, life.CalculateSize() + keyBytes);
        return [.. writer.WrittenSpan, .. life.ToByteArray()];
    }

    private static async ValueTask<(T? Request, PlainResponse? Refusal)> ReadAsync<T>(
        PlainHttpCall call, MessageParser<T> parser)
        where T : class, IMessage<T>
    {
        if (!HttpMethods.IsPost(call.Method))
            return (null, PlainResponse.Refuse(StatusCodes.Status405MethodNotAllowed, "Method Not Allowed"));
        byte[]? body = await call.ReadBodyAsync(BodyBytesMax);
        if (body is null)
        {
            return (null, PlainResponse.Refuse(StatusCodes.Status413PayloadTooLarge, "request body too large")
                .With("Connection", "close"));
        }

        try
        {
            return (parser.ParseUntrusted(body), null);
        }
        catch (InvalidProtocolBufferException)
        {
            return (null, PlainResponse.Refuse(StatusCodes.Status400BadRequest, "error unmarshalling request"));
        }
    }

    private static PlainResponse Of(IMessage message) =>
        new(StatusCodes.Status200OK, Protobuf, message.ToByteArray());
}
