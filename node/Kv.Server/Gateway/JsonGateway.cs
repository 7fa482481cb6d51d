using System.Buffers;
using System.Runtime.ExceptionServices;
using Grpc.Core;
using Kv.Grpc;
using Kv.Grpc.Local;
using Kv.Store;

namespace Kv.Server.Gateway;

/// <summary>The JSON gateway. It turns a POST into a call of the gRPC method for its path
/// (<see cref="GatewayRoutes"/>). That call passes the same checks as any other.
/// <code>
/// call        response body
/// unary       the response, or {"code":5,"message":"…"}
/// streaming   one line {"result":…} per response; on failure, {"error":{"code":5,"message":"…"}} last
/// </code>
/// A client streams requests by concatenating them in the body, and receives responses as they are
/// produced. Over a WebSocket, each is a separate message (<see cref="WebSocketGateway"/>).</summary>
/// <param name="messageBytesMax">The largest message that a method accepts.</param>
/// <param name="cancellationToken">Ends the streams that are still open, with an error as their last line.</param>
internal sealed class JsonGateway(LocalCallInvoker calls, int messageBytesMax, CancellationToken cancellationToken)
{
    private const string Json = "application/json";

    // In any reasonable request, one protobuf byte takes at most eight characters of JSON.
    private const int CharsPerByte = 8;

    // Smaller responses are sent in one piece, with a Content-Length.
    private const int WholeBytesMax = 64 * 1024;

    private static readonly byte[] LineEnd = [(byte)'\n'];

    private int BodyBytesMax => (int)Math.Min(int.MaxValue / 2, (long)CharsPerByte * messageBytesMax);

    public async ValueTask AnswerAsync(PlainHttpCall http)
    {
        if (GatewayRoutes.Find(http.Path) is not { } route)
        {
            await RefuseAsync(http, 404, StatusCode.NotFound, "Not Found");
            return;
        }

        if (WebSocketUpgrade.IsWanted(http))
        {
            await new WebSocketGateway(calls.For(http), BodyBytesMax).AnswerAsync(http, route);
            return;
        }

        if (http.Method != "POST")
        {
            await RefuseAsync(http, 501, StatusCode.Unimplemented, "Method Not Allowed");
            return;
        }

        bool isOfMany = route.Method.Type == MethodType.DuplexStreaming;
        try
        {
            switch (route.Method.Type)
            {
                case MethodType.Unary:
                    await AnswerOneAsync(http, route);
                    break;
                case MethodType.ServerStreaming:
                    byte[] request = await Body(http, route).ReadAsync() ?? [];
                    isOfMany = true;
                    await AnswerManyAsync(http, route, request);
                    break;
                default:
                    await RunCallAsync(http, route);
                    break;
            }
        }
        catch (InvalidJsonRequestException refused)
        {
            await EndAsync(http, new Status(StatusCode.InvalidArgument, refused.Message), isOfMany);
        }
        catch (BodyTooLargeException refused)
        {
            await EndAsync(http, new Status(StatusCode.ResourceExhausted, refused.Message), isOfMany);
        }
        catch (RpcException refused)
        {
            await EndAsync(http, refused.Status, isOfMany);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            await EndAsync(http, GrpcErrors.ToStatus(KvError.Stopped), isOfMany);
        }
    }

    private JsonBodyReader Body(PlainHttpCall http, GatewayRoute route) =>
        new(http, http.RequestBody, route.Request, BodyBytesMax, http.CancellationToken);

    private static CallOptions Options(PlainHttpCall http) =>
        new(GatewayMetadata.Of(http.RequestHeaders), cancellationToken: http.CancellationToken);

    private async Task AnswerOneAsync(PlainHttpCall http, GatewayRoute route)
    {
        byte[] request = await Body(http, route).ReadAsync() ?? [];
        using LocalResponseReader answer = await calls.For(http).AnswerAsync(route.Method, Options(http), request);
        if (answer.Length > WholeBytesMax)
        {
            await PassOnAsync(http, route, answer);
            return;
        }

        var whole = new ArrayBufferWriter<byte>();
        using var json = new JsonChunkWriter(whole, answer, route.Response);
        while (await json.WriteNextAsync())
        {
            // Buffer the whole response.
        }

        await http.WriteAsync(200, Json, whole.WrittenMemory);
    }

    // Streams the response in chunks, as fast as the client reads them.
    private static async Task PassOnAsync(PlainHttpCall http, GatewayRoute route, LocalResponseReader answer)
    {
        http.ResponseHeaders.ContentType = Json;
        using var json = new JsonChunkWriter(http.ResponseBody, answer, route.Response);
        try
        {
            while (await json.WriteNextAsync())
            {
                await http.ResponseBody.FlushAsync(http.CancellationToken);
                await BulkLane.Shared;
            }
        }
        catch (RpcException) when (http.HasStarted)
        {
            http.Abort(); // too late for an error status; aborting marks the body as incomplete
        }
    }

    private async Task AnswerManyAsync(PlainHttpCall http, GatewayRoute route, byte[] request)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(http.CancellationToken, cancellationToken);
        CallOptions options = Options(http).WithCancellationToken(ended.Token);
        using AsyncServerStreamingCall<byte[]> call =
            calls.For(http).AsyncServerStreamingCall(route.Method, host: null, options, request);
        await PassOnAsync(http, route, call.ResponseStream);
    }

    // Requests and responses flow independently. A malformed or truncated body ends the call.
    private async Task RunCallAsync(PlainHttpCall http, GatewayRoute route)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(http.CancellationToken, cancellationToken);
        CallOptions options = Options(http).WithCancellationToken(ended.Token);
        using AsyncDuplexStreamingCall<byte[], byte[]> call =
            calls.For(http).AsyncDuplexStreamingCall(route.Method, host: null, options);
        var body = new JsonBodyReader(http, http.RequestBody, route.Request, BodyBytesMax, ended.Token);
        Task<Exception?> sending = SendAsync(body, call.RequestStream, ended);
        try
        {
            await PassOnAsync(http, route, call.ResponseStream);
        }
        catch (OperationCanceledException) when (!http.CancellationToken.IsCancellationRequested)
        {
            if (await sending is { } fault)
                ExceptionDispatchInfo.Throw(fault);
            throw;
        }
        finally
        {
            await ended.CancelAsync();
            await sending;
        }
    }

    // Returns the exception that made it cancel the call, or null.
    private static async Task<Exception?> SendAsync(
        JsonBodyReader body, IClientStreamWriter<byte[]> requests, CancellationTokenSource ended)
    {
        try
        {
            while (await body.ReadAsync() is { } request)
                await requests.WriteAsync(request, ended.Token);
            await requests.CompleteAsync();
            return null;
        }
        catch (Exception fault) when (fault is InvalidJsonRequestException or BodyTooLargeException or IOException)
        {
            await ended.CancelAsync();
            return fault;
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    private static async Task PassOnAsync(
        PlainHttpCall http, GatewayRoute route, IAsyncStreamReader<byte[]> answers)
    {
        while (await answers.MoveNext(http.CancellationToken))
        {
            if (!http.HasStarted)
                http.ResponseHeaders.ContentType = Json;
            if (answers.Current.Length > WholeBytesMax)
                await BulkLane.Shared;

            // One write makes one HTTP chunk. Some clients parse each chunk as a complete message.
            using var line = new PooledBuffer();
            JsonResponse.Write(line, answers.Current, route.Response, "result");
            line.Write(LineEnd);
            await http.ResponseBody.WriteAsync(line.Written, http.CancellationToken);
        }
    }

    // If the response has started, its HTTP status is already sent, so the error becomes the last line of the body.
    private static async ValueTask EndAsync(PlainHttpCall http, Status status, bool isOfMany)
    {
        byte[] error = JsonResponse.OfError((int)status.StatusCode, status.Detail, isOfMany);
        if (isOfMany || http.HasStarted)
            error = [.. error, .. LineEnd];
        if (http.HasStarted)
        {
            await http.ResponseBody.WriteAsync(error, http.CancellationToken);
            return;
        }

        if (status.StatusCode == StatusCode.Unauthenticated)
            http.ResponseHeaders.WWWAuthenticate = status.Detail;
        await http.WriteAsync(GatewayStatus.ToHttp(status.StatusCode), Json, error);
    }

    private static async ValueTask RefuseAsync(PlainHttpCall http, int status, StatusCode code, string message)
    {
        await http.SkipSmallBodyAsync();
        await http.WriteAsync(status, Json, JsonResponse.OfError((int)code, message, isOfMany: false));
    }
}
