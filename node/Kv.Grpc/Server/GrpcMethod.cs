using Grpc.Core;

namespace Kv.Grpc;

/// <summary>Describes a method that the server offers, and holds its counters.</summary>
public sealed class GrpcMethod
{
    internal GrpcMethod(MethodType type, string service, string name)
    {
        Type = type;
        Service = service;
        Name = name;
        FullName = $"{service}/{name}";
        Path = $"/{FullName}";
    }

    public MethodType Type { get; }

    public string Service { get; }

    public string Name { get; }

    /// <summary><c>package.Service/Method</c>.</summary>
    public string FullName { get; }

    public string Path { get; }

    /// <summary>Whether this is a priority method, whose calls are never rejected because of load.</summary>
    public bool HasPriority { get; internal set; }

    /// <summary>Whether its calls count for <see cref="Backpressure"/>.</summary>
    public bool HasBackpressure { get; internal set; }

    /// <inheritdoc cref="GrpcServerOptions.BeginsQuickly"/>
    public bool BeginsQuickly { get; internal set; }

    public CallCounts Counts { get; } = new();
}
