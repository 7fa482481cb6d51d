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

    /// <summary>Adds an explanation to etcd's text. etcd's Go client then recognizes only the status code.</summary>
    public static RpcException ToException(KvError error, string explanation) =>
        new(new Status((StatusCode)KvErrorTable.Code(error), $"{KvErrorTable.Text(error)}: {explanation}"));

    public static void ThrowIfRefused(KvError error)
    {
        if (error != KvError.None)
            throw ToException(error);
    }
}
