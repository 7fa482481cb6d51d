using System.Diagnostics.CodeAnalysis;
using System.IO.Pipelines;
using Grpc.Core;
using Kv.Grpc.Wire;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Grpc.Local;

/// <summary>The transport of an in-process call: a request pipe, a response pipe and headers.</summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable",
    Justification = "A source without a timer holds nothing, and the method may ask for its token after the end.")]
internal sealed class LocalExchange
    : IRequestBodyPipeFeature, IHttpResponseBodyFeature, IHttpResponseTrailersFeature, IHttpRequestLifetimeFeature
{
    // What a pipe holds without pausing its writer is part of the call's fixed cost.
    private static readonly PipeOptions Options = new(
        BlockPool.Instance, pauseWriterThreshold: 4096, resumeWriterThreshold: 2048, useSynchronizationContext: false);

    private readonly CancellationTokenSource _aborted = new();
    private readonly Pipe _requests = new(Options);
    private readonly Pipe _responses = new(Options);
    private readonly HttpResponseFeature _response = new();
    private readonly FeatureCollection _features = new();
    private bool _isBroken;

    public LocalExchange(string path, IHeaderDictionary headers, CallOrigin origin)
    {
        RequestAborted = _aborted.Token;
        _features.Set<IHttpRequestFeature>(new HttpRequestFeature
        {
            Method = HttpMethods.Post,
            Path = path,
            Protocol = HttpProtocol.Http2,
            Headers = headers,
        });
        _features.Set<IHttpResponseFeature>(_response);
        _features.Set<IRequestBodyPipeFeature>(this);
        _features.Set<IHttpResponseBodyFeature>(this);
        _features.Set<IHttpResponseTrailersFeature>(this);
        _features.Set<IHttpRequestLifetimeFeature>(this);
        _features.Set(origin);
        _features.Set(origin.Certificate);
    }

    public CancellationToken RequestAborted { get; set; }

    public IHeaderDictionary Trailers { get; set; } = new HeaderDictionary();

    /// <summary>The pipe to which the caller writes requests.</summary>
    public PipeWriter Requests => _requests.Writer;

    /// <summary>The pipe from which the caller reads responses. The caller must complete it.</summary>
    public PipeReader Responses => _responses.Reader;

    public Stream Stream => Writer.AsStream();

    public PipeWriter Writer => _responses.Writer;

    PipeReader IRequestBodyPipeFeature.Reader => _requests.Reader;

    /// <summary>The call's status. Valid only after the last response has been read.</summary>
    public Status Outcome
    {
        get
        {
            var said = Trailers.GrpcStatus.Count > 0 ? Trailers : _response.Headers;
            return said.GrpcStatus.Count == 0
                ? new Status(StatusCode.Internal, "the call ended without a status")
                : new Status(
                    StatusText.ToCode(said.GrpcStatus.ToString()),
                    StatusText.Decode(said.GrpcMessage.ToString()));
        }
    }

    /// <summary>Runs the handler to completion. Never throws.</summary>
    public async Task RunAsync(CallApplication application)
    {
        GrpcCall call = application.CreateContext(_features);
        try
        {
            await application.ProcessRequestAsync(call);
        }
        finally
        {
            application.DisposeContext(call, exception: null);
            await _requests.Reader.CompleteAsync();
            await Writer.CompleteAsync(_isBroken ? new IOException("The call was aborted.") : null);
        }
    }

    /// <summary>Cancels the call, and wakes the handler if it is waiting for a request message.</summary>
    public void CancelCall()
    {
        _aborted.Cancel();
        _requests.Reader.CancelPendingRead();
    }

    /// <summary>Called by the server side when it cannot finish a response that it has started.</summary>
    public void Abort()
    {
        _isBroken = true;
        CancelCall();
    }

    public void DisableBuffering()
    {
    }

    public Task StartAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

    public Task CompleteAsync() => Writer.CompleteAsync().AsTask();

    public Task SendFileAsync(
        string path, long offset, long? count, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();
}
