namespace Kv.Interop.Tests.Processes;

/// <summary>The memory limit of one member's container. It is a real cgroup if the machine allows one, and otherwise
/// the heap limit that the runtime would derive from it.</summary>
public sealed class MemberContainer : IDisposable
{
    private readonly long _bytes;
    private readonly string _refusal;

    public MemberContainer(long bytes)
    {
        _bytes = bytes;
        Cgroup = MemoryCgroup.TryCreate(bytes, out MemoryCgroup? cgroup, out _refusal) ? cgroup : null;
    }

    public MemoryCgroup? Cgroup { get; }

    /// <summary>Limits only the heap, to its share of a container of the given size.</summary>
    public static NodeSettings LimitHeap(NodeSettings settings, long containerBytes) => settings with
    {
        Environment = new Dictionary<string, string>(settings.Environment)
        {
            ["DOTNET_GCHeapHardLimit"] = $"{containerBytes / 4 * 3:x}",
        },
    };

    public NodeSettings Hold(NodeSettings settings) =>
        Cgroup is null ? LimitHeap(settings, _bytes) : settings with { Cgroup = Cgroup };

    public override string ToString() =>
        Cgroup?.ToString() ?? $"the heap limit of a {_bytes >> 20} MiB container, but no cgroup: {_refusal}";

    public void Dispose() => Cgroup?.Dispose();
}
