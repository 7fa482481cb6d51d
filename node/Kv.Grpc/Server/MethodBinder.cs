using Grpc.Core;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Grpc;

/// <summary>Collects a server's methods. It prepares the typed ones for <c>MapGrpcService</c>: their handlers get the
/// <see cref="GrpcCall"/> as their context, as raw handlers do, and parse errors get grpc-go's texts.</summary>
internal sealed class MethodBinder(Action<string, Exception>? faulted) : ServiceBinderBase
{
    private readonly OrderedDictionary<string, GrpcMethod> _methods = [];
    private readonly Dictionary<string, RawUnaryMethod> _raw = [];
    private readonly ServerServiceDefinition.Builder _typed = ServerServiceDefinition.CreateBuilder();

    public IReadOnlyList<GrpcMethod> Methods => _methods.Values;

    /// <summary>Returns null if there are no typed methods.</summary>
    public ServerServiceDefinition? BuildTyped() => _methods.Count > _raw.Count ? _typed.Build() : null;

    /// <param name="application">Runs a request through ASP.NET Core.</param>
    public MethodTable BuildTable(Func<IFeatureCollection, Task> application) =>
        new(Methods.Select<GrpcMethod, MethodEntry>(method => _raw.TryGetValue(method.Path, out RawUnaryMethod? raw)
            ? new RawUnaryEntry(method, raw, faulted)
            : new TypedEntry(method, application, faulted)));

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        UnaryServerMethod<TRequest, TResponse>? handler) =>
        _typed.AddMethod(Register(method), (request, context) => handler!(request, CallOf(context)));

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        ClientStreamingServerMethod<TRequest, TResponse>? handler) =>
        _typed.AddMethod(Register(method), (requests, context) => handler!(requests, CallOf(context)));

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
        _typed.AddMethod(Register(method), (request, output, context) => handler!(request, output, CallOf(context)));

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
        _typed.AddMethod(Register(method), (input, output, context) => handler!(input, output, CallOf(context)));

    /// <summary>Adds a raw handler, which replaces a service's handler for the same path.</summary>
    public void AddRaw(string path, RawUnaryMethod answer)
    {
        int slash = path.LastIndexOf('/');
        if (slash <= 1 || path[0] != '/')
            throw new ArgumentException($"'{path}' is not of the form /package.Service/Method.", nameof(path));

        _methods[path] = new GrpcMethod(MethodType.Unary, path[1..slash], path[(slash + 1)..]);
        _raw[path] = answer;
    }

    private static GrpcCall CallOf(ServerCallContext context) =>
        ((TypedCallFeatures)context.GetHttpContext().Features).Call;

    private Method<TRequest, TResponse> Register<TRequest, TResponse>(Method<TRequest, TResponse> method)
    {
        var described = new GrpcMethod(method.Type, method.ServiceName, method.Name);
        if (!_methods.TryAdd(described.Path, described) && !_raw.ContainsKey(described.Path))
            throw new ArgumentException($"The method {described.Path} was added twice.");

        var requests = new Marshaller<TRequest>(method.RequestMarshaller.ContextualSerializer, Parse);
        return new(method.Type, method.ServiceName, method.Name, requests, method.ResponseMarshaller);

        TRequest Parse(DeserializationContext message)
        {
            try
            {
                return method.RequestMarshaller.ContextualDeserializer(message);
            }
            catch (Exception fault) when (fault is not RpcException)
            {
                string problem = method.Type is MethodType.Unary or MethodType.ServerStreaming
                    ? "error unmarshalling request"
                    : "failed to unmarshal the received message";
                throw new RpcException(new Status(StatusCode.Internal, $"grpc: {problem}: {fault.Message}"));
            }
        }
    }
}
