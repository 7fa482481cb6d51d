using Etcdserverpb;
using Google.Protobuf;

namespace Kv.Interop.Tests.Differential;

/// <summary>The gRPC method that takes a request, and the parser of its response.</summary>
internal sealed record ApiMethod(string Path, MessageParser Parser)
{
    private static readonly Dictionary<Type, ApiMethod> ByRequest = RpcReflection.Descriptor.Services
        .SelectMany(service => service.Methods)
        .DistinctBy(method => method.InputType) // Range comes before RangeStream, which takes the same request
        .ToDictionary(
            method => method.InputType.ClrType,
            method => new ApiMethod($"/{method.Service.FullName}/{method.Name}", method.OutputType.Parser));

    public static ApiMethod Of(IMessage request) => ByRequest[request.GetType()];
}
