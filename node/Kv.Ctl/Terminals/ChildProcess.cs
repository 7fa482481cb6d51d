using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Kv.Ctl.Parsing;

namespace Kv.Ctl.Terminals;

/// <summary>Runs the command that the user passed to <c>watch</c> or <c>lock</c>.</summary>
internal static class ChildProcess
{
    private const UnixFileMode Executable =
        UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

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

    // Process.Start would prefer a file of that name in the working directory to the one in PATH.
    private static string Locate(string name) => name.Contains('/')
        ? Path.GetFullPath(name)
        : (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':').Where(folder => folder.StartsWith('/'))
            .Select(folder => Path.Combine(folder, name))
            .FirstOrDefault(path => File.Exists(path) && (File.GetUnixFileMode(path) & Executable) != 0)
            ?? throw new CommandException(ExitCode.Error, $"exec: \"{name}\": executable file not found in $PATH");
}
