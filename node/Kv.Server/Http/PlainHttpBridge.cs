using Kv.Grpc;
using Kv.Primitives;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Http;

/// <summary>Adapts the server's HTTP calls to the request and response records that the endpoints use.</summary>
public static class PlainHttpBridge
{
    // The buffer of a page of metrics.
    private const int MetricsBytes = 256 * 1024;

    /// <summary>Creates the handler that a <see cref="GrpcServer"/> calls for non-gRPC requests.</summary>
    public static PlainHttpMethod ToMethod(
        Func<PlainRequest, CancellationToken, ValueTask<PlainResponse>> answer) =>
        async call =>
        {
            if (call.Path == "/metrics")
                await call.Memory.TryResizeAsync(MetricsBytes, call.CancellationToken);
            call.CancellationToken.ThrowIfCancellationRequested();
            var result = await answer(ToRequest(call), call.CancellationToken);
            await GiveAsync(call, result);
        };

    public static PlainRequest ToRequest(PlainHttpCall call) =>
        new(call.Method, call.Path, call.Query, name => call.RequestHeaders[name].ToString())
        {
            IsSecured = call.IsTls,
        };

    public static async ValueTask GiveAsync(PlainHttpCall call, PlainResponse answer)
    {
        if (answer.Status >= StatusCodes.Status400BadRequest)
            await call.SkipSmallBodyAsync();
        foreach ((string name, string value) in answer.Headers)
            call.ResponseHeaders[name] = value;
        await call.WriteAsync(answer.Status, answer.ContentType, answer.Body);
    }
}
