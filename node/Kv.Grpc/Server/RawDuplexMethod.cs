namespace Kv.Grpc;

/// <summary>Handles a bidirectional stream on raw bytes. The handler reads with <see cref="GrpcCall.ReadNextAsync"/>,
/// and writes with <see cref="GrpcCall.BeginMessage"/> and <see cref="GrpcCall.SendAsync"/>.
/// <para>The handler must leave nothing running that still uses the call, because the connection reuses the call's
/// objects. It may be started on the thread that reads the connection; see <see cref="GrpcCall.IsOnReader"/>.</para>
/// </summary>
public delegate Task RawDuplexMethod(GrpcCall call);
