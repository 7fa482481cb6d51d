using System.Buffers;
using System.IO.Pipelines;
using System.Net.WebSockets;
using Grpc.Core;
using Kv.Grpc;
using Kv.Grpc.Local;

namespace Kv.Server.Gateway;

/// <summary>The JSON gateway over WebSockets. As in etcd, the incoming messages together form the request body, and
/// each response is one text message. A client can therefore add watches while it receives events. Closing the socket
/// ends the call; if the call ends first, the server closes the socket.</summary>
internal sealed class WebSocketGateway(LocalCallInvoker calls, int bodyBytesMax)
{
    private const int ReceiveBytes = 4096;
    private const string Authorization = "authorization";

    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(1);
    private static readonly byte[] LineEnd = [(byte)'\n'];

    public async ValueTask AnswerAsync(PlainHttpCall http, GatewayRoute route)
    {
        Metadata metadata = GatewayMetadata.Of(http.RequestHeaders);
        if (WebSocketUpgrade.TokenOf(http) is { } token)
            metadata.Add(Authorization, token);
        using WebSocket? socket = await WebSocketUpgrade.TryAcceptAsync(http);
        if (socket is null)
            return;

        using var ended = CancellationTokenSource.CreateLinkedTokenSource(http.CancellationToken);
        var incoming = new Pipe();
        Task receiving = ReceiveAsync(socket, incoming.Writer, ended);
        try
        {
            var body = new JsonBodyReader(http, incoming.Reader, route.Request, bodyBytesMax, ended.Token);
            var options = new CallOptions(metadata, cancellationToken: ended.Token);
            await RunCallAsync(socket, route, body, options, ended);
            await CloseAsync(socket);
        }
        catch (Exception gone) when (gone is OperationCanceledException or WebSocketException or IOException)
        {
            // The client closed the socket or disconnected.
        }
        finally
        {
            await ended.CancelAsync();
            await receiving;
            await incoming.Reader.CompleteAsync();
        }
    }

    private async Task RunCallAsync(
        WebSocket socket, GatewayRoute route, JsonBodyReader body, CallOptions options, CancellationTokenSource ended)
    {
        Task<Status> sending = Task.FromResult(Status.DefaultSuccess);
        Status outcome;
        try
        {
            if (route.Method.Type == MethodType.Unary)
            {
                byte[] request = await body.ReadAsync() ?? [];
                using LocalResponseReader answer = await calls.AnswerAsync(route.Method, options, request);
                await SendAsync(socket, route, answer, ended.Token);
            }
            else if (route.Method.Type == MethodType.ServerStreaming)
            {
                byte[] request = await body.ReadAsync() ?? [];
                using var call = calls.AsyncServerStreamingCall(route.Method, host: null, options, request);
                await PassOnAsync(socket, route, call.ResponseStream, ended.Token);
            }
            else
            {
                // Requests and responses flow independently. A malformed request ends the call.
                using var stop = CancellationTokenSource.CreateLinkedTokenSource(ended.Token);
                using var call = calls.AsyncDuplexStreamingCall(
                    route.Method, host: null, options.WithCancellationToken(stop.Token));
                sending = RequestsAsync(body, call.RequestStream, stop);
                await PassOnAsync(socket, route, call.ResponseStream, stop.Token);
            }

            return;
        }
        catch (RpcException refused)
        {
            outcome = refused.Status;
        }
        catch (Exception refused) when (refused is InvalidJsonRequestException or BodyTooLargeException)
        {
            outcome = ToStatus(refused);
        }
        catch (OperationCanceledException) when (!ended.IsCancellationRequested)
        {
            outcome = await sending;
        }

        bool isOfMany = route.Method.Type != MethodType.Unary;
        byte[] error = JsonResponse.OfError((int)outcome.StatusCode, outcome.Detail, isOfMany);
        await socket.SendAsync(error, WebSocketMessageType.Text, endOfMessage: true, ended.Token);
    }

    private static Status ToStatus(Exception refused) => new(
        refused is BodyTooLargeException ? StatusCode.ResourceExhausted : StatusCode.InvalidArgument, refused.Message);

    // Returns the status to report if it cancelled the call.
    private static async Task<Status> RequestsAsync(
        JsonBodyReader body, IClientStreamWriter<byte[]> requests, CancellationTokenSource stop)
    {
        try
        {
            while (await body.ReadAsync() is { } request)
                await requests.WriteAsync(request, stop.Token);
            await requests.CompleteAsync();
        }
        catch (Exception refused) when (refused is InvalidJsonRequestException or BodyTooLargeException)
        {
            await stop.CancelAsync();
            return ToStatus(refused);
        }
        catch (Exception gone) when (gone is OperationCanceledException or IOException)
        {
            // The call has ended.
        }

        return Status.DefaultCancelled;
    }

    private static async Task PassOnAsync(
        WebSocket socket, GatewayRoute route, IAsyncStreamReader<byte[]> answers, CancellationToken cancellationToken)
    {
        while (await answers.MoveNext(cancellationToken))
            await SendAsync(socket, route, answers.Current, cancellationToken);
    }

    private static ValueTask SendAsync(
        WebSocket socket, GatewayRoute route, byte[] answer, CancellationToken cancellationToken)
    {
        var json = new ArrayBufferWriter<byte>();
        JsonResponse.Write(json, answer, route.Response, "result");
        return socket.SendAsync(json.WrittenMemory, WebSocketMessageType.Text, endOfMessage: true, cancellationToken);
    }

    // Sends the response as one text message, with one frame per chunk.
    private static async Task SendAsync(
        WebSocket socket, GatewayRoute route, LocalResponseReader answer, CancellationToken cancellationToken)
    {
        var piece = new ArrayBufferWriter<byte>();
        using var json = new JsonChunkWriter(piece, answer, route.Response);
        for (bool isMore = true; isMore;)
        {
            isMore = await json.WriteNextAsync();
            await socket.SendAsync(
                piece.WrittenMemory, WebSocketMessageType.Text, endOfMessage: !isMore, cancellationToken);
            piece.ResetWrittenCount();
        }
    }

    // Copies incoming messages into the request body. A full pipe applies backpressure to the client.
    private static async Task ReceiveAsync(WebSocket socket, PipeWriter body, CancellationTokenSource ended)
    {
        try
        {
            while (true)
            {
                ValueWebSocketReceiveResult received =
                    await socket.ReceiveAsync(body.GetMemory(ReceiveBytes), ended.Token);
                if (received.MessageType == WebSocketMessageType.Close)
                    break;
                body.Advance(received.Count);
                if (received.EndOfMessage)
                    body.Write(LineEnd);
                if ((await body.FlushAsync(ended.Token)).IsCompleted)
                    break;
            }
        }
        catch (Exception gone) when (gone is OperationCanceledException or WebSocketException or IOException)
        {
            // The call ended or the client disconnected.
        }

        await body.CompleteAsync();
        await ended.CancelAsync();
    }

    private static async Task CloseAsync(WebSocket socket)
    {
        using var timeout = new CancellationTokenSource(CloseTimeout);
        await socket.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, statusDescription: null, timeout.Token);
    }
}
