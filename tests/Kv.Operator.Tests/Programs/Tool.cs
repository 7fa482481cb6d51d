using System.Diagnostics;

namespace Kv.Operator.Tests.Programs;

/// <summary>Runs an installed program to completion and captures its output.</summary>
internal static class Tool
{
    /// <summary>Runs the program and asserts that it succeeds.</summary>
    public static async Task<string> RunAsync(ProcessStartInfo start, TimeSpan timeout)
    {
        (int code, string output, string error) = await TryAsync(start, timeout);
        Assert.True(code == 0, $"{Line(start)} ended with {code}:\n{output}{error}");
        return output;
    }

    public static async Task<(int Code, string Output, string Error)> TryAsync(
        ProcessStartInfo start, TimeSpan timeout)
    {
        start.RedirectStandardInput = true;
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        using Process process = Process.Start(start)!;
        process.StandardInput.Close();
        Task<string> output = process.StandardOutput.ReadToEndAsync();
        Task<string> error = process.StandardError.ReadToEndAsync();
        try
        {
            await process.WaitForExitAsync().WaitAsync(timeout);
        }
        catch (TimeoutException)
        {
            process.Kill(entireProcessTree: true);
            Assert.Fail($"{Line(start)} does not end.\n{await output}{await error}");
        }

        return (process.ExitCode, await output, await error);
    }

    private static string Line(ProcessStartInfo start) => $"{start.FileName} {string.Join(' ', start.ArgumentList)}";
}
