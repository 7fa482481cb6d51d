using System.Buffers;
using System.IO.Pipelines;
using Kv.Grpc;
using Kv.Peers.Outbound;
using Kv.Peers.Wire;
using Kv.Primitives;
using Kv.Raft;
using Microsoft.AspNetCore.Http;

namespace Kv.Peers.Inbound;

/// <summary>Handles <c>POST /raft</c>, which carries one Raft message.</summary>
internal sealed class PeerMessageHandler(IPeerMember member, PeerTransport transport, Handshake handshake)
{
    /// <summary>Returns null if the request has already been answered or aborted.</summary>
    public async ValueTask<PlainResponse?> AnswerAsync(PlainHttpCall call)
    {
        if (!HttpMethods.IsPost(call.Method))
            return PeerHttpHandler.OnlyPost();
        if (!handshake.TryPass(call, out PlainResponse? refusal))
            return refusal is null ? null : WithCluster(refusal);

        handshake.RegisterSender(call);
        byte[]? body = await ReadAsync(call);
        if (body is null)
            return WithCluster(PlainResponse.Refuse(StatusCodes.Status400BadRequest, "error reading raft message"));
        Message? message = RaftMessageDecoder.TryDecode(body);
        if (message is null)
        {
            return WithCluster(
                PlainResponse.Refuse(StatusCodes.Status400BadRequest, "error unmarshalling raft message"));
        }

        transport.Options.Observer.OnReceived(message.From, body.Length);
        if (transport.Intake.Admit(message) != Admission.Admitted)
            await BreakOffAsync(call);
        return WithCluster(PeerHttpHandler.NoContent());
    }

    /// <summary>Reads the whole body. Returns null if it is too large.</summary>
    private async ValueTask<byte[]?> ReadAsync(PlainHttpCall call)
    {
        using var reader = new IdleTimeoutReader(call, transport.Options.ReadTimeout, transport.Options.Time);
        while (true)
        {
            ReadResult read = await reader.ReadAsync();
            if (read.Buffer.Length > WireLimits.FrameBytesMax)
                return null;
            if (read.IsCompleted)
            {
                byte[] body = read.Buffer.ToArray();
                reader.Advance(read.Buffer.End);
                return body;
            }

            reader.Advance(read.Buffer.Start, read.Buffer.End);
        }
    }

    /// <summary>Sends an error and closes the connection, as etcd does for a message addressed to another member.
    /// </summary>
    private async ValueTask BreakOffAsync(PlainHttpCall call)
    {
        PlainResponse answer = WithCluster(
            PlainResponse.Refuse(StatusCodes.Status500InternalServerError, "error processing raft message"));
        PeerHttpHandler.WriteHead(call, answer);
        await call.ResponseBody.WriteAsync(answer.Body, call.CancellationToken);

        // Throwing makes Kestrel flush the written data and then close the connection without ending the response, like
        // etcd.
        throw new BadHttpRequestException("error processing raft message", answer.Status);
    }

    private PlainResponse WithCluster(PlainResponse answer) =>
        answer.With(PeerHeaders.ClusterId, PeerHeaders.ToText(member.ClusterId));
}
