using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Kv.Ctl.Parsing;

namespace Kv.Ctl.Terminals;

/// <summary>Runs the command that the user passed to <c>watch</c> or <c>lock</c>.</summary>
internal static class ChildProcess
{
    /// <exception cref="CommandException">The command failed; the code is its exit code.</exception>
    public static async Task RunAsync(string[] command, params (string Name, string Value)[] variables)
    {
        var start = new ProcessStartInfo(Locate(command[0]), command[1..]) { RedirectStandardInput = true };
        foreach ((string name, string value) in variables)
            start.Environment[name] = value;
        if (!OperatingSystem.IsWindows())
            Libc.KeepPipeSignalForChildren();
        try
        {
            using Process child = Process.Start(start)!;
            child.StandardInput.Close();
            await child.WaitForExitAsync();
            if (child.ExitCode != 0)
                throw new CommandException((ExitCode)child.ExitCode, $"exit status {child.ExitCode}");
        }
        catch (Win32Exception failure)
        {
            string reason = Marshal.GetPInvokeErrorMessage(failure.NativeErrorCode).ToLowerInvariant();
            throw new CommandException(ExitCode.Error, $"fork/exec {command[0]}: {reason}");
        }
    }

    private static string Locate(string name) => Path.GetFileName(name) != name
        ? Path.GetFullPath(name)
        : ProgramSearch.Find(name)
            ?? throw new CommandException(ExitCode.Error, $"exec: \"{name}\": executable file not found in $PATH");
}
