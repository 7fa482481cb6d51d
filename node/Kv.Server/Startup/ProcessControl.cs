using System.Globalization;
using System.Runtime.InteropServices;
using Kv.Primitives;

namespace Kv.Server.Startup;

/// <summary>Exits the process, or restarts the program in place with execve.</summary>
/// <param name="flush">Writes the last log lines.</param>
internal sealed partial class ProcessControl(Action flush)
{
    private const string RepairsVariable = "KV_RECENT_REPAIRS";
    private const nuint ExecutedFile = 31; // AT_EXECFN, which keeps a name such as etcd

    // A member that has run for this long starts counting its repairs again.
    private static readonly TimeSpan Recent = TimeSpan.FromMinutes(10);

    private readonly long _started = TimeProvider.System.GetTimestamp();

    private int _repairs =
        int.TryParse(Environment.GetEnvironmentVariable(RepairsVariable), CultureInfo.InvariantCulture, out int count)
            ? count
            : 0;

    /// <summary>Counts a repair, and returns the number of recent repairs before it. The count survives
    /// <see cref="Restart"/>.</summary>
    public int CountRepair() => _repairs++;

    public void Exit(int code)
    {
        flush();
        Environment.Exit(code);
    }

    /// <summary>Restarts the program with the same process ID, name and arguments, so no supervisor is needed, and the
    /// kubelet sees no exit. Exits if the program cannot be started.</summary>
    public void Restart()
    {
        int repairs = TimeProvider.System.GetElapsedTime(_started) < Recent ? _repairs : 0;
        Environment.SetEnvironmentVariable(RepairsVariable, repairs.ToString(CultureInfo.InvariantCulture));
        nint[] arguments = ToArray(ProcessInput.CommandLine());
        nint[] variables = ToArray(ProcessInput.Variables().Select(each => $"{each.Key}={each.Value}"));
        flush();
        _ = Execute(GetAuxiliaryValue(ExecutedFile), in arguments[0], in variables[0]);

        // An upgrade may have deleted the program's file.
        _ = Execute(Marshal.StringToCoTaskMemUTF8("/proc/self/exe"), in arguments[0], in variables[0]);
        string error = Marshal.GetLastPInvokeErrorMessage();
        Console.Error.WriteLine($"could not restart the program: {error}; start it again to repair the database");
        Environment.Exit(1);
    }

    private static nint[] ToArray(IEnumerable<string> texts) => [.. texts.Select(RawText.ToNative), 0];

    [LibraryImport("libc", EntryPoint = "getauxval")]
    private static partial nint GetAuxiliaryValue(nuint type);

    [LibraryImport("libc", EntryPoint = "execve", SetLastError = true)]
    private static partial int Execute(nint path, in nint arguments, in nint variables);
}
