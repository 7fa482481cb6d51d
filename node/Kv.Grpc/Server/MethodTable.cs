using System.Collections.Frozen;
using Grpc.Core;

namespace Kv.Grpc;

/// <summary>Maps paths to methods. Built once, when the server starts.</summary>
internal sealed class MethodTable
{
    private readonly FrozenDictionary<string, MethodEntry> _byPath;
    private readonly FrozenSet<string> _services;

    public MethodTable(IEnumerable<MethodEntry> entries)
    {
        _byPath = entries.ToFrozenDictionary(entry => entry.Method.Path, StringComparer.Ordinal);
        _services = _byPath.Values.Select(entry => entry.Method.Service).ToFrozenSet(StringComparer.Ordinal);
    }

    public MethodEntry? Find(string path) => _byPath.GetValueOrDefault(path);

    /// <summary>Returns the status for an unknown path, with the same text as grpc-go.</summary>
    public Status Missing(string path)
    {
        int slash = path.LastIndexOf('/');
        if (slash <= 0)
            return new Status(StatusCode.Unimplemented, $"malformed method name: \"{path}\"");
        string service = path[1..slash];
        string name = path[(slash + 1)..];
        return new Status(StatusCode.Unimplemented, _services.Contains(service)
            ? $"unknown method {name} for service {service}"
            : $"unknown service {service}");
    }
}
