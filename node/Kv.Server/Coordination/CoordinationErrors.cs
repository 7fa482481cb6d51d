using Grpc.Core;

namespace Kv.Server.Coordination;

/// <summary>Maps errors for the Lock and Election services. As in etcd, every error gets the status code Unknown and
/// keeps its text.</summary>
internal static class CoordinationErrors
{
    public static async Task<T> MapErrorsAsync<T>(Task<T> answer)
    {
        try
        {
            return await answer;
        }
        catch (RpcException refused) when (refused.StatusCode != StatusCode.Unknown)
        {
            throw Refuse(refused.Status.Detail);
        }
    }

    public static RpcException Refuse(string text) => new(new Status(StatusCode.Unknown, text));
}
