using System.Runtime.InteropServices;

namespace Kv.Primitives;

/// <summary>Hands a command over to kv-backup. It replaces this process, so it gets its signals and output.</summary>
public static partial class BackupProgram
{
    private const string Name = "kv-backup";

    /// <param name="purpose">What the program is needed for.</param>
    /// <exception cref="CommandFailedException">Always, if the method returns at all.</exception>
    public static void ReplaceProcess(IEnumerable<string> arguments, string purpose)
    {
        string published = Path.Combine(AppContext.BaseDirectory, "backup", Name);
        string path = File.Exists(published) ? published : Path.Combine(AppContext.BaseDirectory, Name);
        if (!File.Exists(path))
            throw new CommandFailedException($"{Name} is needed for {purpose}, but {published} does not exist");
        nint[] words = [.. arguments.Prepend(path).Select(Marshal.StringToCoTaskMemUTF8), 0];
        _ = Execute(path, in words[0]);
        throw new CommandFailedException($"could not start {path}: {Marshal.GetLastPInvokeErrorMessage()}");
    }

    [LibraryImport("libc", EntryPoint = "execv", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial int Execute(string path, in nint arguments);
}
