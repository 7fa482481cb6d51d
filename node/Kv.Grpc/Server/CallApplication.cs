using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Grpc.Core;
using Kv.Grpc.Wire;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Abstractions;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Grpc;

/// <summary>The entry point for all requests. It separates gRPC from other HTTP, finds the method, and applies
/// admission and the budget before a raw handler or ASP.NET Core gets the call. There is no HttpContext at this point.
/// A call's objects are attached to the stream object and reused with it.</summary>
internal sealed class CallApplication(GrpcServerOptions options, MethodTable methods) : IHttpApplication<GrpcCall>
{
    private const string GrpcContentType = MessageFrame.ContentType;

    // Unavailable makes clients try another member.
    private static readonly Status TooManyConnections = new(StatusCode.Unavailable, "etcdserver: too many connections");

    public GrpcCall CreateContext(IFeatureCollection contextFeatures)
    {
        GrpcCall call;
        if (contextFeatures is IHostContextContainer<GrpcCall> container)
            call = container.HostContext ??= new GrpcCall(options.Time);
        else
            call = new GrpcCall(options.Time);

        call.Transport.Bind(contextFeatures);
        return call;
    }

    /// <summary>Whether a method's handler may start on the thread that reads the connection. That holds for a handler
    /// that only checks a write and proposes it, for a raw stream, and for a method that begins quickly.</summary>
    public bool MayStartOnReader(string path) => methods.Find(path)
        is RawUnaryEntry { Method.HasBackpressure: true } or RawDuplexEntry or { Method.BeginsQuickly: true };

    public bool IsRawStream(string path) => methods.Find(path) is RawDuplexEntry;

    public Task ProcessRequestAsync(GrpcCall context)
    {
        IHttpRequestFeature request = context.Transport.Request;
        if (!IsGrpc(request, out bool isHttp2))
            return AnswerPlainAsync(context.Transport, isHttp2);

        MethodEntry? entry = methods.Find(request.Path);
        if (entry is null)
            return Refuse(context.Transport, StatusCodes.Status200OK, methods.Missing(request.Path));
        if (!HttpMethods.IsPost(request.Method))
            return RefuseVerb(context.Transport);

        Status admission = options.Admission?.Invoke(entry.Method, context) ?? Status.DefaultSuccess;
        if (admission.StatusCode != StatusCode.OK)
            return Refuse(context, entry.Method, admission);

        if (context.Transport.Slot is { } slot && (slot.IsSpare || slot.IsFull) && Check(slot, entry) is { } refusal)
            return RefuseForLoad(context, entry.Method, refusal);
        if (!context.Share.TryBegin(options.Budget, context.Transport, entry.Method))
            return RefuseForLoad(context, entry.Method, options.Budget!.Refusal);

        if (entry.IsStreaming)
            Detach(context);
        if (!context.TryBegin(entry, options))
            return Task.CompletedTask;
        if (options.Hold?.Invoke(context) is not { } wait)
            return entry.InvokeAsync(context);
        context.IsAwaited = true;
        return InvokeAfterAsync(wait, entry, context);
    }

    // The end of the response may still be unsent here. The budget counts it until it is sent.
    public void DisposeContext(GrpcCall context, Exception? exception)
    {
        context.WaitedFor = null;
        context.Share.End();
        context.ReleaseMemory();
    }

    private static async Task InvokeAfterAsync(Task wait, MethodEntry entry, GrpcCall context)
    {
        try
        {
            await wait;
        }
        catch (OperationCanceledException gone)
        {
            context.Fail(gone);
            return;
        }

        await entry.InvokeAsync(context);
    }

    /// <summary>A gRPC request uses HTTP/2 and the gRPC content type, optionally with a suffix.</summary>
    private static bool IsGrpc(IHttpRequestFeature request, out bool isHttp2)
    {
        isHttp2 = HttpProtocol.IsHttp2(request.Protocol);
        if (!isHttp2)
            return false;
        string? type = request.Headers.ContentType;
        return type is not null
            && type.StartsWith(GrpcContentType, StringComparison.OrdinalIgnoreCase)
            && (type.Length == GrpcContentType.Length || type[GrpcContentType.Length] is '+' or ';');
    }

    // Tasks that a streaming handler leaves running may still refer to the call object, so it must not be reused.
    private static void Detach(GrpcCall context)
    {
        if (context.Transport.Features is IHostContextContainer<GrpcCall> container)
            container.HostContext = null;
    }

    private static Task Refuse(CallTransport transport, int httpStatus, in Status status)
    {
        IHeaderDictionary headers = transport.Response.Headers;
        transport.Response.StatusCode = httpStatus;
        headers.ContentType = GrpcContentType;
        headers.GrpcStatus = StatusText.OfCode(status.StatusCode);
        headers.GrpcMessage = StatusText.Encode(status.Detail);
        return Task.CompletedTask;
    }

    private Task Refuse(GrpcCall call, GrpcMethod method, in Status refusal)
    {
        options.Observer?.OnRefused(call, method, refusal);
        return Refuse(call.Transport, StatusCodes.Status200OK, refusal);
    }

    private Task RefuseForLoad(GrpcCall call, GrpcMethod method, in Status refusal)
    {
        method.Counts.CountStarted();
        method.Counts.CountHandled(refusal.StatusCode);
        return Refuse(call, method, refusal);
    }

    // Probes and scrapes do not need room on the port. A WebSocket also begins with GET.
    private static bool IsProbe(IHttpRequestFeature request) =>
        (HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method)) && request.Headers.Upgrade.Count == 0;

    private static ValueTask RefuseConnectionAsync(PlainHttpCall call)
    {
        if (!call.IsHttp2)
            call.ResponseHeaders.Connection = "close";
        return call.WriteAsync(StatusCodes.Status503ServiceUnavailable, "text/plain", TooManyConnections.Detail + "\n");
    }

    // Unary priority calls pass, so that an operator can examine and repair a full member.
    private Status? Check(ConnectionSlot slot, MethodEntry entry)
    {
        if (entry.Method.HasPriority && !entry.IsStreaming && (slot.IsModest || !slot.IsFull))
            return null;
        if (slot.IsSpare && !slot.TryPromote())
            return TooManyConnections;
        if (!slot.IsFull || options.Budget is not { } budget)
            return null;
        slot.Memory.Streams.Part.OnRefused();
        budget.CountRefusal(CallLimit.ConnectionBytes);
        return budget.Refusal;
    }

    private static Task RefuseVerb(CallTransport transport) => Refuse(
        transport,
        StatusCodes.Status405MethodNotAllowed,
        new Status(
            StatusCode.Internal,
            $"Received a HEADERS frame with :method \"{transport.Request.Method}\" which should be POST"));

    [SuppressMessage("Design", "CA1031:Do not catch general exception types",
        Justification = "Top of a call: whatever answering throws ends this request and no other.")]
    private async Task AnswerPlainAsync(CallTransport transport, bool isHttp2)
    {
        if (isHttp2)
            SetDate(transport); // for HTTP/1, Kestrel sets the date

        ConnectionSlot? slot = transport.Slot;
        slot?.BeginRequest();
        try
        {
            if (isHttp2 && methods.Find(transport.Request.Path) is not null)
                await RefuseContentType(transport);
            else if (options.PlainHttp is null)
                transport.Response.StatusCode = StatusCodes.Status404NotFound;
            else if (slot is { IsSpare: true } && !IsProbe(transport.Request) && !slot.TryPromote())
                await RefuseConnectionAsync(new PlainHttpCall(transport, budget: null, options.Time));
            else if (!CleanPath.TryRedirect(transport.Request, transport.Response))
                await AnswerPlainAsync(options.PlainHttp, new PlainHttpCall(transport, options.Budget, options.Time));
        }
        catch (Exception) when (transport.Lifetime.RequestAborted.IsCancellationRequested)
        {
            // The client disconnected, so no response is needed.
        }
        catch (Exception gone) when (
            IsOfConnection(gone) || (gone is OperationCanceledException && slot is { IsEvicted: true }))
        {
            transport.Reset(); // the same, before the token has fired
        }
        catch (BadHttpRequestException)
        {
            throw; // the HTTP server responds with the exception's status code
        }
        catch (Exception fault)
        {
            options.Faulted?.Invoke(transport.Request.Path, fault);
            if (transport.Response.HasStarted)
                transport.Reset();
            else
                transport.Response.StatusCode = StatusCodes.Status500InternalServerError;
        }
        finally
        {
            slot?.EndRequest();
        }
    }

    // TLS wraps what the socket throws.
    private static bool IsOfConnection(Exception? fault) =>
        fault is ConnectionResetException or ConnectionAbortedException
        || (fault is IOException && IsOfConnection(fault.InnerException));

    // RFC 9110, 6.6.1.
    private static void SetDate(CallTransport transport) =>
        transport.Response.Headers.Date = TimeProvider.System.GetUtcNow().ToString("R", CultureInfo.InvariantCulture);

    private static async ValueTask AnswerPlainAsync(PlainHttpMethod answer, PlainHttpCall call)
    {
        try
        {
            await answer(call);
        }
        finally
        {
            call.End();
        }
    }

    private static Task RefuseContentType(CallTransport transport)
    {
        string type = transport.Request.Headers.ContentType.ToString();
        return Refuse(
            transport,
            StatusCodes.Status415UnsupportedMediaType,
            new Status(StatusCode.Internal, $"invalid gRPC request content-type \"{type}\""));
    }
}
