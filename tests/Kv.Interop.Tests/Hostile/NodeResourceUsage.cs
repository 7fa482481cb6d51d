using System.Globalization;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Hostile;

/// <summary>A node's resource usage at one moment.</summary>
/// <param name="MemoryBytes">Anonymous resident memory, which excludes mapped files.</param>
/// <param name="Descriptors">Open files and sockets.</param>
public sealed record NodeResourceUsage(long MemoryBytes, int Descriptors)
{
    private const string Anonymous = "RssAnon:";

    public static NodeResourceUsage Of(NodeProcess node) =>
        new(MemoryOf(node), Directory.GetFileSystemEntries($"/proc/{node.Id}/fd").Length);

    public static long MemoryOf(NodeProcess node)
    {
        string line = File.ReadAllLines($"/proc/{node.Id}/status")
            .First(line => line.StartsWith(Anonymous, StringComparison.Ordinal));
        long kilobytes = long.Parse(line[Anonymous.Length..].Replace("kB", "").Trim(), CultureInfo.InvariantCulture);
        return kilobytes * 1024;
    }
}
