using System.Buffers;
using Grpc.Core;

namespace Kv.Grpc;

/// <summary>Handles a unary call on raw bytes. The request points into the receive buffer and is valid until the
/// handler completes. If the handler returns a status other than OK, its reply is discarded.</summary>
public delegate ValueTask<Status> RawUnaryMethod(
    ReadOnlySequence<byte> request,
    GrpcCall call,
    MessageWriter reply);
