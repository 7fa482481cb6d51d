using System.Globalization;
using Kv.Sandbox.Kubelet;

namespace Kv.Sandbox.Commands;

/// <summary>Manages a sandbox's folder and finds and stops its processes. Each process carries a marker environment
/// variable, so even orphans of a killed sandbox are found.</summary>
internal sealed class SandboxFolder(string path)
{
    private const string Mark = "KV_SANDBOX";
    private static readonly TimeSpan EndMax = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);

    public string Path { get; } = System.IO.Path.GetFullPath(path);

    public string Kubeconfig => System.IO.Path.Combine(Path, "kubeconfig");

    /// <summary>The log file of a detached sandbox.</summary>
    public string Output => System.IO.Path.Combine(Path, "output.log");

    /// <summary>The ID of the sandbox's main process; null if it is not running.</summary>
    public int? Owner =>
        File.Exists(OwnerFile)
        && int.TryParse(File.ReadAllText(OwnerFile), CultureInfo.InvariantCulture, out int id)
        && Marked().Contains(id)
            ? id
            : null;

    /// <summary>Whether the path holds files that are not from a sandbox and must not be touched.</summary>
    public bool IsForeign => File.Exists(Path)
        || (Directory.Exists(Path) && !File.Exists(OwnerFile) && Directory.EnumerateFileSystemEntries(Path).Any());

    private string OwnerFile => System.IO.Path.Combine(Path, "pid");

    /// <summary>Recreates the folder, after cleaning up any earlier sandbox that was killed.</summary>
    /// <exception cref="IOException">The folder holds files that are not from a sandbox.</exception>
    public async Task BeginAsync()
    {
        if (IsForeign)
            throw new IOException($"{Path} contains files that are not from a sandbox. Use an empty --directory.");
        await EndAsync();
        Directory.CreateDirectory(Path);
        Own(Environment.ProcessId);
    }

    /// <summary>Records the ID of the sandbox's main process.</summary>
    public void Own(int processId) => File.WriteAllText(OwnerFile, $"{processId}");

    /// <summary>Stops the main process, which stops the others, and then any that remain.</summary>
    /// <returns>Whether there was a sandbox.</returns>
    public async Task<bool> EndAsync()
    {
        bool hasAny = Marked().Count > 0 || File.Exists(OwnerFile);
        if (Owner is { } owner)
        {
            SystemCalls.Send(owner, SystemCalls.Term);
            await UntilAsync(() => Owner is null);
        }

        foreach (int left in Marked())
            SystemCalls.Send(left, SystemCalls.Kill);
        await UntilAsync(() => Marked().Count == 0);
        Remove();
        return hasAny;
    }

    public void Remove()
    {
        if (Directory.Exists(Path) && !IsForeign)
            Directory.Delete(Path, recursive: true);
    }

    /// <summary>All of the sandbox's processes except the current one.</summary>
    private List<int> Marked()
    {
        List<int> found = [];
        string expected = $"{Mark}={Path}";
        foreach (string entry in Directory.EnumerateDirectories("/proc"))
        {
            bool isProcess = int.TryParse(
                System.IO.Path.GetFileName(entry), CultureInfo.InvariantCulture, out int id);
            if (!isProcess || id == Environment.ProcessId)
                continue;
            try
            {
                if (File.ReadAllText(System.IO.Path.Combine(entry, "environ")).Split('\0').Contains(expected))
                    found.Add(id);
            }
            catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
            {
                // The process has exited or belongs to another user.
            }
        }

        return found;
    }

    private static async Task UntilAsync(Func<bool> isSo)
    {
        using var timer = new PeriodicTimer(Interval);
        DateTime end = DateTime.UtcNow + EndMax;
        while (!isSo() && DateTime.UtcNow < end)
            await timer.WaitForNextTickAsync();
    }
}
