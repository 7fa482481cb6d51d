using Grpc.Core;
using Kv.Grpc;
using Kv.Store;
using Microsoft.Extensions.Primitives;

namespace Kv.Server;

/// <summary>Converts store errors to gRPC statuses. No other code does this conversion.</summary>
internal static class GrpcErrors
{
    /// <summary>The header in which Go's client names its major and minor version.</summary>
    public const string ClientVersionHeader = "client-api-version";

    private static readonly Version FirstWithPresentCodes = new(3, 6);

    public static Status ToStatus(KvError error) =>
        error == KvError.None
            ? Status.DefaultSuccess
            : new Status((StatusCode)KvErrorTable.Code(error), KvErrorTable.Text(error));

    /// <summary>Use this for an error whose code has changed; see <see cref="KvErrorTable.CodeBefore36"/>. Go's client
    /// recognizes such an error, and tries another member, only by the code of its own version.</summary>
    public static Status ToStatus(KvError error, GrpcCall call) => IsGoClientBefore36(call)
        ? new Status((StatusCode)KvErrorTable.CodeBefore36(error), KvErrorTable.Text(error))
        : ToStatus(error);

    public static RpcException ToException(KvError error) => new(ToStatus(error));

    /// <summary>Adds an explanation to etcd's text. etcd's Go client then recognizes only the status code.</summary>
    public static RpcException ToException(KvError error, string explanation) =>
        new(new Status((StatusCode)KvErrorTable.Code(error), $"{KvErrorTable.Text(error)}: {explanation}"));

    public static void ThrowIfRefused(KvError error)
    {
        if (error != KvError.None)
            throw ToException(error);
    }

    private static bool IsGoClientBefore36(GrpcCall call)
    {
        if (call.TryGetHeader(ClientVersionHeader, out StringValues named))
            return Version.TryParse(named[0], out Version? version) && version < FirstWithPresentCodes;

        // The client has named its version only since 3.4.5.
        return call.TryGetHeader("user-agent", out StringValues agent)
            && agent.ToString().Contains("grpc-go", StringComparison.Ordinal);
    }
}
