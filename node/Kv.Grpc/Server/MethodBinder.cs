using Google.Protobuf;
using Grpc.Core;
using Kv.Memory;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Grpc;

/// <summary>Collects a server's methods. It prepares the typed ones for <c>MapGrpcService</c>: their handlers get the
/// <see cref="GrpcCall"/> as their context, as raw handlers do, and parse errors get grpc-go's texts.
/// <para>All messages are mapped as <see cref="object"/>. Otherwise native AOT builds Grpc.AspNetCore's generic types
/// for each pair of message types at startup, which takes 40 ms and 12 MB.</para></summary>
internal sealed class MethodBinder(Action<string, Exception>? faulted) : ServiceBinderBase
{
    private readonly OrderedDictionary<string, GrpcMethod> _methods = [];
    private readonly Dictionary<string, MethodEntry> _raw = [];
    private readonly ServerServiceDefinition.Builder _typed = ServerServiceDefinition.CreateBuilder();

    public IReadOnlyList<GrpcMethod> Methods => _methods.Values;

    /// <summary>Returns null if there are no typed methods.</summary>
    public ServerServiceDefinition? BuildTyped() => _methods.Count > _raw.Count ? _typed.Build() : null;

    /// <param name="application">Runs a request through ASP.NET Core.</param>
    public MethodTable BuildTable(Func<IFeatureCollection, Task> application) =>
        new(Methods.Select(
            method => _raw.GetValueOrDefault(method.Path) ?? new TypedEntry(method, application, faulted)));

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        UnaryServerMethod<TRequest, TResponse>? handler) =>
        _typed.AddMethod(Register(method), (object request, ServerCallContext context) =>
            AwaitAsync(handler!((TRequest)request, CallOf(context, request)), ResultOf<TResponse>, context));

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        ClientStreamingServerMethod<TRequest, TResponse>? handler) =>
        _typed.AddMethod(Register(method), (IAsyncStreamReader<object> requests, ServerCallContext context) =>
            AwaitAsync(handler!(new Reader<TRequest>(requests), CallOf(context)), ResultOf<TResponse>, context));

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
        _typed.AddMethod(Register(method), new ServerStreamingServerMethod<object, object>(
            (request, responses, context) => handler!((TRequest)request, responses, CallOf(context, request))));

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
        _typed.AddMethod(Register(method), new DuplexStreamingServerMethod<object, object>(
            (requests, responses, context) => handler!(new Reader<TRequest>(requests), responses, CallOf(context))));

    /// <summary>Adds a raw handler, which replaces a service's handler for the same path.</summary>
    public void AddRaw(string path, RawUnaryMethod answer) =>
        _raw[path] = new RawUnaryEntry(RegisterRaw(path, MethodType.Unary), answer, faulted);

    /// <inheritdoc cref="AddRaw(string, RawUnaryMethod)"/>
    public void AddRaw(string path, RawDuplexMethod serve) =>
        _raw[path] = new RawDuplexEntry(RegisterRaw(path, MethodType.DuplexStreaming), serve, faulted);

    private GrpcMethod RegisterRaw(string path, MethodType type)
    {
        int slash = path.LastIndexOf('/');
        if (slash <= 1 || path[0] != '/')
            throw new ArgumentException($"'{path}' is not of the form /package.Service/Method.", nameof(path));

        var method = new GrpcMethod(type, path[1..slash], path[(slash + 1)..]);
        _methods[path] = method;
        return method;
    }

    private static GrpcCall CallOf(ServerCallContext context) =>
        ((TypedCallFeatures)context.GetHttpContext().Features).Call;

    private static GrpcCall CallOf(ServerCallContext context, object request)
    {
        GrpcCall call = CallOf(context);
        call.Request = call.KeepsMessages ? request : null;
        return call;
    }

    private static object ResultOf<T>(Task completed) => ((Task<T>)completed).GetAwaiter().GetResult()!;

    private static async Task<object> AwaitAsync(Task response, Func<Task, object> resultOf, ServerCallContext context)
    {
        await response;
        object result = resultOf(response);
        if (CallOf(context) is { KeepsMessages: true } call)
            call.Response = result;

        // Grpc.AspNetCore encodes the whole message at once.
        if (result is IMessage message && message.CalculateSize() is > MemoryBudget.SmallBytes and int bytes)
            await CallOf(context).ReserveAsync(bytes);
        return result;
    }

    private Method<object, object> Register<TRequest, TResponse>(Method<TRequest, TResponse> method)
    {
        var described = new GrpcMethod(method.Type, method.ServiceName, method.Name);
        if (!_methods.TryAdd(described.Path, described) && !_raw.ContainsKey(described.Path))
            throw new ArgumentException($"The method {described.Path} was added twice.");

        // A server only writes responses and only parses requests, so one marshaller serves both directions.
        var messages = new Marshaller<object>(
            (response, output) => method.ResponseMarshaller.ContextualSerializer((TResponse)response, output), Parse);
        return new(method.Type, method.ServiceName, method.Name, messages, messages);

        object Parse(DeserializationContext message)
        {
            try
            {
                return method.RequestMarshaller.ContextualDeserializer(message)!;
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

    private sealed class Reader<T>(IAsyncStreamReader<object> inner) : IAsyncStreamReader<T>
    {
        public T Current => (T)inner.Current;

        public Task<bool> MoveNext(CancellationToken cancellationToken) => inner.MoveNext(cancellationToken);
    }
}
