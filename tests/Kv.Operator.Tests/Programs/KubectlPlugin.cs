namespace Kv.Operator.Tests.Programs;

/// <summary>Runs <c>kubectl kv</c> as users do: kubectl finds it in the PATH.</summary>
internal sealed class KubectlPlugin(string kubeconfig, string space)
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(6);

    /// <summary>The variables of a shell in which the plugin is installed.</summary>
    public Dictionary<string, string> Variables { get; } = new()
    {
        ["PATH"] = $"{AppContext.BaseDirectory}:{Environment.GetEnvironmentVariable("PATH")}",
        ["KUBECONFIG"] = kubeconfig,

        // A login through a forwarded port can take longer than etcdctl's defaults allow on a busy machine.
        ["ETCDCTL_COMMAND_TIMEOUT"] = "60s",
        ["ETCDCTL_DIAL_TIMEOUT"] = "60s",
    };

    /// <summary>Asserts that the command succeeds, and returns its output.</summary>
    public Task<string> RunAsync(params string[] arguments) => ExpectAsync(0, "", arguments);

    /// <summary>Asserts the exit code, and returns the output and the errors.</summary>
    /// <param name="typed">The answer to a question.</param>
    public Task<string> ExpectAsync(int code, string typed, params string[] arguments) =>
        CallAsync([code], typed, arguments);

    /// <summary>Returns a cluster's status, whether or not the cluster needs attention.</summary>
    public Task<string> StatusAsync(string cluster) => CallAsync([0, 2], "", ["status", cluster]);

    private async Task<string> CallAsync(int[] codes, string typed, string[] arguments)
    {
        var start = new System.Diagnostics.ProcessStartInfo(
            "bash", ["-c", "printf %s \"$0\" | kubectl kv \"$@\"", typed, "--namespace", space, .. arguments]);
        foreach ((string name, string value) in Variables)
            start.Environment[name] = value;
        (int actual, string output, string error) = await Tool.TryAsync(start, WaitTimeout);
        TestContext.Current.TestOutputHelper?.WriteLine($"$ kubectl kv {string.Join(' ', arguments)}\n{output}{error}");
        Assert.True(
            codes.Contains(actual), $"kubectl kv {string.Join(' ', arguments)} ended with {actual}:\n{output}{error}");
        return output + error;
    }
}
