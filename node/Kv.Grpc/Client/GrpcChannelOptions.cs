using Grpc.Core;

namespace Grpc.Net.Client;

/// <summary>The options of a channel.</summary>
public sealed class GrpcChannelOptions
{
    private const int ReceiveMaxBytesByDefault = 4 * 1024 * 1024;

    /// <summary>Credentials for https addresses. If null, the system's root certificates are trusted.</summary>
    public ChannelCredentials? Credentials { get; set; }

    /// <summary>The maximum size of a received message; null for no limit.</summary>
    public int? MaxReceiveMessageSize { get; set; } = ReceiveMaxBytesByDefault;

    /// <summary>The maximum size of a sent message; null for no limit.</summary>
    public int? MaxSendMessageSize { get; set; }

    /// <summary>The handler that opens connections. If null, the channel creates its own.</summary>
    public HttpMessageHandler? HttpHandler { get; set; }

    /// <summary>Whether the channel disposes of the handler it was given.</summary>
    public bool DisposeHttpClient { get; set; }

    /// <summary>Whether a cancelled call throws <see cref="OperationCanceledException"/> instead of
    /// <see cref="RpcException"/>.</summary>
    public bool ThrowOperationCanceledOnCancellation { get; set; }
}
