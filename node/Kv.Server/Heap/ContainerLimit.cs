using System.Globalization;

namespace Kv.Server.Heap;

/// <summary>Reads the memory limit of this process's cgroup, v1 or v2. The runtime reads it only at the start, but a
/// pod can be resized in place.</summary>
internal sealed class ContainerLimit
{
    // A parent's limit applies too, so these are the files of the cgroup and of all its visible parents.
    private readonly List<string> _files = [];
    private readonly long _machineBytes = long.MaxValue;

    /// <param name="root">The folder that holds <c>proc</c> and <c>sys</c>.</param>
    public ContainerLimit(string root = "/")
    {
        if (Lines(Path.Join(root, "proc/meminfo")) is [string first, ..]
            && first.Split(' ', StringSplitOptions.RemoveEmptyEntries) is ["MemTotal:", string total, "kB"])
        {
            _machineBytes = 1024 * long.Parse(total, CultureInfo.InvariantCulture);
        }

        // Where both versions are mounted, the memory controller belongs to v1 if it is listed there.
        string[][] groups = [.. Lines(Path.Join(root, "proc/self/cgroup")).Select(line => line.Split(':', 3))];
        string[]? v1 = Array.Find(groups, group => group is [_, var names, _] && IsMemory(names));
        if ((v1 ?? Array.Find(groups, group => group is ["0", "", _])) is not [_, _, string path])
            return;
        foreach (string line in Lines(Path.Join(root, "proc/self/mountinfo")))
        {
            // ID, parent, device, the mounted cgroup, the mount point, ... - type, source, options
            if (line.Split(' ') is [_, _, _, string mounted, string point, .., "-", string type, _, string options]
                && (v1 is null ? type == "cgroup2" : type == "cgroup" && IsMemory(options))
                && Path.GetRelativePath(mounted, path) is var below && below is not ['.', '.', ..])
            {
                string name = v1 is null ? "memory.max" : "memory.limit_in_bytes";
                for (string? folder = below; !string.IsNullOrEmpty(folder); folder = Path.GetDirectoryName(folder))
                    _files.Add(Path.Join(root, point, folder, name));
                _files.Add(Path.Join(root, point, name));
                break;
            }
        }

        _files.RemoveAll(file => !File.Exists(file));
    }

    /// <summary>Returns the smallest limit, or the machine's memory if that is smaller. Returns null if a file cannot
    /// be read, which says nothing about the limit.</summary>
    public long? Read()
    {
        long bytes = _machineBytes;
        foreach (string file in _files)
        {
            if (Lines(file) is not [string text])
                return null;
            if (long.TryParse(text, CultureInfo.InvariantCulture, out long limit))
                bytes = Math.Min(bytes, limit);
        }

        return _files.Count > 0 ? bytes : null;
    }

    private static bool IsMemory(string names) => names.Split(',').Contains("memory");

    private static string[] Lines(string file)
    {
        try
        {
            return File.ReadAllLines(file);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }
}
