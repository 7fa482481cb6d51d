using System.Diagnostics;
using Kv.Operator.Tests.Programs;

namespace Kv.Operator.Tests.Docs;

/// <summary>Runs documented commands in order, from the folder that the docs assume. Stops at the first failure and
/// reports it.</summary>
internal static class DocShell
{
    /// <param name="commands">Each command as written, and with its placeholders replaced.</param>
    /// <param name="prelude">Shell code to run first.</param>
    /// <param name="variables">Environment variables.</param>
    /// <param name="timeout">The total timeout.</param>
    /// <param name="own">Flags for <c>unshare</c>; empty for no isolation.</param>
    /// <returns>The output.</returns>
    public static async Task<string> RunAsync(
        IEnumerable<(string AsWritten, string AsRun)> commands,
        string prelude,
        IReadOnlyDictionary<string, string> variables,
        TimeSpan timeout,
        params string[] own)
    {
        string script = string.Join('\n', commands.Select(command =>
            $"ran=$(cat <<'COMMAND'\n{command.AsWritten}\nCOMMAND\n)\n{command.AsRun}"));
        string[] shell =
        [
            "bash", "-Eeuo", "pipefail", "-c",
            $"trap 'echo \"FAILED: $ran\" >&2' ERR\nran=prelude\n{prelude}\n{script}",
        ];
        string[] line = own.Length == 0 ? shell : ["unshare", "--map-root-user", .. own, .. shell];
        var start = new ProcessStartInfo(line[0], line[1..]) { WorkingDirectory = ChartFiles.Root };
        foreach ((string name, string value) in variables)
            start.Environment[name] = value;
        (int code, string output, string error) = await Tool.TryAsync(start, timeout);
        Assert.True(code == 0, output + error);
        return output;
    }
}
