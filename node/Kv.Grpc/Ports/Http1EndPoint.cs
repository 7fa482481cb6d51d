using System.Net;

namespace Kv.Grpc;

/// <summary>The endpoint under which Kestrel binds to the HTTP/1.1 connections of a shared port.</summary>
internal sealed class Http1EndPoint(MultiplexedPort port) : EndPoint
{
    public MultiplexedPort Port => port;

    public override string ToString() => $"{port.EndPoint} (HTTP/1.1)";
}
