using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace Kv.Interop.Tests.Processes;

/// <summary>A memory cgroup, v1 or v2. Its processes must have exited before it is disposed.</summary>
public sealed class MemoryCgroup : IDisposable
{
    private static readonly TimeSpan RemovalMax = TimeSpan.FromSeconds(10);

    private readonly string _folder;
    private readonly bool _isV2;

    private MemoryCgroup(string folder, bool isV2) => (_folder, _isV2) = (folder, isV2);

    public long LimitBytes
    {
        get => Number(Read(LimitFile));
        set => Write(LimitFile, $"{value}");
    }

    /// <summary>Includes the page cache. Null if the kernel does not record it.</summary>
    public long? PeakBytes => Has(PeakFile) ? Number(Read(PeakFile)) : null;

    public long OomKillCount => Read(_isV2 ? "memory.events" : "memory.oom_control").Split('\n')
        .Select(line => line.Split(' ')).Where(words => words[0] == "oom_kill").Sum(words => Number(words[1]));

    private string LimitFile => _isV2 ? "memory.max" : "memory.limit_in_bytes";

    private string PeakFile => _isV2 ? "memory.peak" : "memory.max_usage_in_bytes";

    /// <param name="refusal">Why the machine does not allow the cgroup.</param>
    public static bool TryCreate(long limitBytes, [NotNullWhen(true)] out MemoryCgroup? cgroup, out string refusal)
    {
        cgroup = null;
        refusal = "";
        try
        {
            (string parent, bool isV2) = FindParent();
            string folder = Path.Combine(parent, $"kv-test-{Guid.NewGuid():N}");
            cgroup = new MemoryCgroup(Directory.CreateDirectory(folder).FullName, isV2);
            cgroup.Configure(limitBytes);
            return true;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            cgroup?.Dispose();
            cgroup = null;
            refusal = fault.Message;
            return false;
        }
    }

    /// <summary>A command that joins the cgroup and then becomes the given one. The runtime reads its limit at the
    /// start, so moving a running process would be too late.</summary>
    public string[] Wrap(string[] command) =>
        ["/bin/sh", "-c", "echo $$ >\"$0\" && exec \"$@\"", Path.Combine(_folder, "cgroup.procs"), .. command];

    public override string ToString() => $"a cgroup v{(_isV2 ? 2 : 1)} of {LimitBytes >> 20} MiB "
        + $"(peak {PeakBytes >> 20} MiB with the page cache, {OomKillCount} OOM kills)";

    // The kernel can count a process for a moment after its exit.
    public void Dispose() => Assert.True(SpinWait.SpinUntil(TryRemove, RemovalMax), $"Cannot remove {_folder}.");

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    // A line of /proc/self/cgroup is "ID:CONTROLLERS:PATH". One of mountinfo is
    // "ID PARENT DEVICE ROOT MOUNT_POINT ... - TYPE SOURCE OPTIONS". In a container, ROOT is often not "/".
    private static (string Folder, bool IsV2) FindParent()
    {
        string[][] groups = [.. File.ReadLines("/proc/self/cgroup").Select(line => line.Split(':', 3))];
        string[]? v1 = groups.FirstOrDefault(group => group[1].Split(',').Contains("memory"));
        string path = (v1 ?? groups.FirstOrDefault(group => group[0] == "0"))?[2]
            ?? throw new IOException("This process is in no memory cgroup.");
        string[] mount = File.ReadLines("/proc/self/mountinfo").Select(line => line.Split(' '))
            .Where(each => v1 is null ? each[^3] == "cgroup2" : each[^1].Split(',').Contains("memory"))
            .FirstOrDefault(each => path.StartsWith(each[3], StringComparison.Ordinal))
            ?? throw new IOException($"The cgroup {path} is not mounted.");

        // With v2, only the root may both have processes and give its children a controller.
        return v1 is null ? (mount[4], true) : (Path.Join(mount[4], path[mount[3].Length..]), false);
    }

    private void Configure(long limitBytes)
    {
        if (_isV2 && !Has(LimitFile))
            Write("../cgroup.subtree_control", "+memory");
        LimitBytes = limitBytes;

        // Swap would hide that a member needs more than its limit.
        string swap = _isV2 ? "memory.swap.max" : "memory.swappiness";
        if (Has(swap))
            Write(swap, "0");
    }

    private bool TryRemove()
    {
        try
        {
            Directory.Delete(_folder);
            return true;
        }
        catch (IOException)
        {
            return !Directory.Exists(_folder);
        }
    }

    private bool Has(string file) => File.Exists(Path.Combine(_folder, file));

    private string Read(string file) => File.ReadAllText(Path.Combine(_folder, file));

    private void Write(string file, string text) => File.WriteAllText(Path.Combine(_folder, file), text);
}
