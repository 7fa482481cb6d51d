using System.Runtime.InteropServices;

namespace Kv.Primitives;

/// <summary>Hands a command from kv-node over to kv-backup.</summary>
/// <remarks>kv-node leaves out Google Cloud Storage, Azure, compression, encryption and the archive commands, so that
/// the server stays small. kv-backup has the same commands, plus those features. kv-node hands over an <c>archive</c>
/// command before parsing it. It runs any other command itself until the command needs a missing feature, which may
/// show only in the first bytes of a snapshot. The command then throws <c>BackupProgramNeededException</c>, and
/// <c>NodeCommands</c> calls <see cref="ReplaceProcess"/> with the original arguments.
/// <para>kv-backup runs the command from the start, and no state is passed to it. So the command must not have done
/// anything that it cannot repeat. The handover uses <c>execv</c> instead of a child process: the process ID, the
/// environment and the standard streams stay the same, so signals and the exit code need no forwarding. If kv-backup is
/// neither in <c>backup/</c> nor beside this program, the command fails.</para></remarks>
public static partial class BackupProgram
{
    private const string Name = "kv-backup";

    /// <param name="purpose">The feature that needs kv-backup, for the error message.</param>
    /// <exception cref="CommandFailedException">kv-backup is missing or cannot be started. On success, the method does
    /// not return.</exception>
    public static void ReplaceProcess(IEnumerable<string> arguments, string purpose)
    {
        string published = Path.Combine(AppContext.BaseDirectory, "backup", Name);
        string path = File.Exists(published) ? published : Path.Combine(AppContext.BaseDirectory, Name);
        if (!File.Exists(path))
            throw new CommandFailedException($"{Name} is needed for {purpose}, but {published} does not exist");
        if (UnitLimits.DeniesNewCode(path))
        {
            throw new CommandFailedException(
                $"{Name} is needed for {purpose}, but may not make memory executable here; remove "
                + "MemoryDenyWriteExecute from the systemd unit, or noexec from the mount");
        }

        // The runtime makes these calls for its threads. If that kills it, only this line in the journal says why.
        if (Environment.GetEnvironmentVariable("INVOCATION_ID") is not null && UnitLimits.MayKillForCalls())
        {
            Console.Error.WriteLine(
                $"if {Name} ends with SIGSYS, add SystemCallFilter=sched_setaffinity sched_setscheduler to the unit");
        }

        nint[] words = [.. arguments.Prepend(path).Select(RawText.ToNative), 0];
        _ = Execute(path, in words[0]);
        throw new CommandFailedException($"could not start {path}: {Marshal.GetLastPInvokeErrorMessage()}");
    }

    [LibraryImport("libc", EntryPoint = "execv", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial int Execute(string path, in nint arguments);
}
