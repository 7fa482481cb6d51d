using System.IO.Pipelines;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Grpc;

/// <summary>The request that ASP.NET Core sees for a typed call. The deadline, cancellation and status stay with the
/// <see cref="GrpcCall"/>: Grpc.AspNetCore resets a stream when a deadline expires or a write is cancelled, whereas
/// etcd's clients expect a status such as "no leader".</summary>
internal sealed class TypedCallFeatures : FeatureCollection, IRequestBodyPipeFeature, IHttpResponseBodyFeature
{
    public TypedCallFeatures(GrpcCall call)
        : base(call.Transport.Features!)
    {
        Call = call;
        Reader = new TypedRequestBody(call);
        Writer = new TypedResponseBody(call);
        call.Transport.Request.Headers.GrpcTimeout = default;
        Set<IRequestBodyPipeFeature>(this);
        Set<IHttpResponseBodyFeature>(this);
        Set<IHttpResponseFeature>(new HttpResponseFeature());
        Set<IHttpRequestLifetimeFeature>(new HttpRequestLifetimeFeature());
    }

    public GrpcCall Call { get; }

    public PipeReader Reader { get; }

    public PipeWriter Writer { get; }

    public Stream Stream => Writer.AsStream();

    public void DisableBuffering()
    {
    }

    // The headers are sent with the first message.
    public Task StartAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

    public Task CompleteAsync() => Task.CompletedTask;

    public Task SendFileAsync(
        string path, long offset, long? count, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();
}
