using System.Diagnostics;

namespace Kv.Operator.Tests.Programs;

/// <summary>The cluster of <c>tests/tools/cluster.sh</c>, whose <c>run</c> sets the variables read here.</summary>
internal static class RealCluster
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(4);

    /// <summary>The address at which pods reach the test process; null if there is no such cluster.</summary>
    public static string? Gateway => Environment.GetEnvironmentVariable("KV_CLUSTER_GATEWAY");

    public static bool IsPresent => Gateway is not null;

    public static Uri Url => new UriBuilder("https", Gateway, 6443).Uri;

    public static string Kubeconfig => Path.Combine(Folder, "pki", "admin.conf");

    public static string AuthorityPem => File.ReadAllText(Path.Combine(Folder, "pki", "ca.crt"));

    private static string Folder => Environment.GetEnvironmentVariable("KV_CLUSTER_DIR")!;

    public static string DiskOf(string node) => Path.Combine(Folder, "nodes", node);

    public static Task<string> RunAsync(params string[] arguments) => Tool.RunAsync(Command(arguments), WaitTimeout);

    /// <summary>Writes the events, pod statuses and logs of a namespace to the current test's output.</summary>
    public static async Task ReportAsync(string space)
    {
        if (!IsPresent || TestContext.Current.TestOutputHelper is not { } output)
            return;
        (_, string report, string error) = await Tool.TryAsync(Command(["report", space]), WaitTimeout);
        output.WriteLine(report + error);
    }

    /// <summary>Lets clusters and snapshots be deleted without an operator. Missing objects are ignored.</summary>
    public static async Task RemoveFinalizersAsync(Kubectl kubectl, string space)
    {
        const string Patch = """{"metadata":{"finalizers":null}}""";
        (_, string names, _) = await kubectl.TryAsync(["get", "kvc,kvs,kvu", "-n", space, "-o", "name"]);
        foreach (string name in names.Split('\n', StringSplitOptions.RemoveEmptyEntries))
            await kubectl.TryAsync(["patch", name, "-n", space, "--type=merge", "-p", Patch]);
    }

    private static ProcessStartInfo Command(string[] arguments) =>
        new("bash", [Path.Combine(ChartFiles.Root, "tests", "tools", "cluster.sh"), .. arguments]);
}
