using Grpc.Core;
using Kv.Store;

namespace Kv.Server;

/// <summary>Converts store errors to gRPC statuses. No other code does this conversion.</summary>
internal static class GrpcErrors
{
    public static Status ToStatus(KvError error) =>
        error == KvError.None
            ? Status.DefaultSuccess
            : new Status((StatusCode)KvErrorTable.Code(error), KvErrorTable.Text(error));

    public static RpcException ToException(KvError error) => new(ToStatus(error));

    public static void ThrowIfRefused(KvError error)
    {
        if (error != KvError.None)
            throw ToException(error);
    }
}
