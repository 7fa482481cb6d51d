using Grpc.Core;
using Grpc.Health.V1;

namespace Kv.Server.Calls;

/// <summary>The standard gRPC health service. As in etcd, only the empty service name is known, and it reports SERVING
/// for the life of the process.</summary>
internal sealed class HealthGrpcService : Health.HealthBase
{
    public override Task<HealthCheckResponse> Check(HealthCheckRequest request, ServerCallContext context) =>
        request.Service.Length == 0
            ? Task.FromResult(Serving())
            : throw new RpcException(new Status(StatusCode.NotFound, "unknown service"));

    public override Task<HealthListResponse> List(HealthListRequest request, ServerCallContext context)
    {
        var response = new HealthListResponse();
        response.Statuses.Add("", Serving());
        return Task.FromResult(response);
    }

    public override async Task Watch(
        HealthCheckRequest request, IServerStreamWriter<HealthCheckResponse> responseStream, ServerCallContext context)
    {
        HealthCheckResponse status = request.Service.Length == 0
            ? Serving()
            : new HealthCheckResponse { Status = HealthCheckResponse.Types.ServingStatus.ServiceUnknown };
        await responseStream.WriteAsync(status, context.CancellationToken);
        await UntilCancelledAsync(context.CancellationToken);
    }

    private static HealthCheckResponse Serving() =>
        new() { Status = HealthCheckResponse.Types.ServingStatus.Serving };

    private static async Task UntilCancelledAsync(CancellationToken cancellationToken)
    {
        var ended = new TaskCompletionSource();
        using (cancellationToken.Register(ended.SetResult))
            await ended.Task;
    }
}
