using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Kv.Grpc;

/// <summary>A connection that has completed its TLS handshake. It has the features by which Kestrel recognizes https.
/// On close it sends close_notify, so that the client can tell a clean close from a broken connection.</summary>
internal sealed class SecuredConnection : WrappedConnection, ITlsConnectionFeature, ITlsApplicationProtocolFeature
{
    // The maximum payload of a TLS record.
    private const int BufferBytes = 16 * 1024;

    private readonly Action _beginClose;
    private readonly SslStream _tls;

    public SecuredConnection(CountedConnection plain, SslStream tls)
        : base(plain, PipesOf(tls, plain.Transport.Output))
    {
        (_tls, _beginClose) = (tls, plain.BeginClose);
        ClientCertificate = tls.RemoteCertificate as X509Certificate2;
        ApplicationProtocol = tls.NegotiatedApplicationProtocol.Protocol;
        Features.Set<ITlsConnectionFeature>(this);
        Features.Set<ITlsApplicationProtocolFeature>(this);
    }

    public X509Certificate2? ClientCertificate { get; set; }

    /// <summary>The protocol negotiated by ALPN. If the client did not use ALPN, it is empty until <see cref="Speaks"/>
    /// sets it.</summary>
    public ReadOnlyMemory<byte> ApplicationProtocol { get; private set; }

    public bool? IsHttp2 => ApplicationProtocol.IsEmpty
        ? null
        : ApplicationProtocol.Span.SequenceEqual(SslApplicationProtocol.Http2.Protocol.Span);

    public void Speaks(SslApplicationProtocol protocol) => ApplicationProtocol = protocol.Protocol;

    public Task<X509Certificate2?> GetClientCertificateAsync(CancellationToken cancellationToken) =>
        Task.FromResult(ClientCertificate);

    public override async ValueTask DisposeAsync()
    {
        _beginClose();
        await WriteCloseNotifyAsync();
        await _tls.DisposeAsync();
        await base.DisposeAsync();
    }

    private static DuplexPipe PipesOf(SslStream tls, PipeWriter records) => new(
        PipeReader.Create(
            tls, new StreamPipeReaderOptions(bufferSize: BufferBytes, leaveOpen: true, useZeroByteReads: true)),
        new TlsWriter(tls, records));

    private async Task WriteCloseNotifyAsync()
    {
        try
        {
            await Transport.Input.CompleteAsync();
            await Transport.Output.CompleteAsync();
            if (!ConnectionClosed.IsCancellationRequested)
                await _tls.ShutdownAsync();
        }
        catch (Exception fault) when (fault is IOException or OperationCanceledException
            or InvalidOperationException or AuthenticationException)
        {
            // The client has already disconnected.
        }
    }
}
