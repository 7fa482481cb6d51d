using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Follows docs/start/control-plane.md for two control planes, of which the second encrypts its Secrets. Then
/// it brings back a namespace in each, takes one control plane back, and restores the whole store.</summary>
[Collection(ClusterWideCollection.Name)]
[Kubernetes(KubernetesAttribute.Real)]
[OutsideGate("NamespacePlanTests and RollbackPlanTests cover the rules, and NamespaceUndoCommandTests the command.")]
public sealed class HostedPlaneTests : IAsyncLifetime
{
    private const string Undo = "kubectl kv undo demo -n prod --yes";

    private static readonly string[] Page = DocCommand.On("docs/start/control-plane.md");
    private static readonly string[] Planes = ["plane-a", "plane-b"];

    private readonly TempDirectory _folder = new();
    private MinioBucket? _bucket;

    [RealFact]
    public async Task Two_control_planes_share_a_store_and_each_goes_back_alone()
    {
        _bucket = await MinioBucket.StartAsync();
        int first = Array.FindIndex(Page, command => command.StartsWith("PLANE=", Ordinal));
        int applied = Array.FindIndex(Page, command => command.StartsWith("kubectl rollout", Ordinal));

        string output = await RunAsync(
        [
            "helm install kv-operator charts/kv-operator --namespace kv-operator --create-namespace --wait " +
            "--set image.registry=localhost --set members.registry=localhost",
            "helm package charts/kv-cluster -d $HOME; cp charts/kv-cluster/values-production.yaml $HOME; cd $HOME",
            "trap 'kill $(jobs -p)' EXIT",
            .. Page[..applied], "use_local_programs plane-a", .. Page[applied..],
            "PLANE=plane-b PORT=7444", .. Page[(first + 1)..applied],
            "encrypt_secrets plane-b; use_local_programs plane-b", .. Page[applied..],
            .. BringBackNamespaces(), .. TakeOnePlaneBack(), .. RestoreTheStore(),
        ]);

        TestContext.Current.TestOutputHelper!.WriteLine(output);
        Assert.Contains("name yours with --prefix: /plane-a/, /plane-b/", output, Ordinal);
        Assert.Contains("withheld \"/plane-a/persistentvolumeclaims/shop/data-db-2\": it is new", output, Ordinal);
        Assert.Contains("withheld \"/plane-a/statefulsets/shop/db\": its old state may", output, Ordinal);
        Assert.Matches(@"KvUsers:\s+plane-a\s+\(/plane-a/\),\s+plane-b", output);
    }

    public async ValueTask InitializeAsync()
    {
        if (RealCluster.IsPresent)
            await RunAsync(ReadmeTests.RemoveOperator, ReadmeTests.RemoveDefinitions);
    }

    public async ValueTask DisposeAsync()
    {
        if (TestContext.Current.TestState?.Result == TestResult.Failed)
            await RealCluster.ReportAsync("prod");
        if (RealCluster.IsPresent)
        {
            await RunAsync(
                "kubectl delete namespace prod --ignore-not-found --timeout=3m",
                ReadmeTests.RemoveOperator,
                ReadmeTests.RemoveDefinitions);
        }

        await (_bucket?.DisposeAsync() ?? ValueTask.CompletedTask);
        _folder.Dispose();
    }

    // Nothing announces that the garbage collector has found nothing to delete, so the test gives it two minutes.
    private static string[] BringBackNamespaces() =>
    [
        $"read_shop() {{\n{NamespaceUndoTests.Read}\n}}",
        .. InEach("in_plane @ fill_shop"),
        "restarted=$(restarts)",
        .. InEach("in_plane @ read_shop > @.shop; in_plane @ delete_shop; in_plane @ read_others > @.others"),
        $"{Undo} --kubernetes-namespace shop 2>&1 || true",
        .. InEach($"{Undo} --kubernetes-namespace shop --prefix /@/"),
        "sleep 120",
        .. InEach("in_plane @ check_shop; in_plane @ read_shop | diff @.shop -"),
        .. InEach("in_plane @ read_others | diff @.others -"),
    ];

    private static string[] TakeOnePlaneBack() =>
    [
        "moment=$(now); in_plane plane-a make_mistakes; in_plane plane-b kubectl create configmap later",
        $"{Undo} --prefix /plane-a/ --delete-new --to $moment",
        $"{Undo} --prefix /plane-a --delete-new --to $moment | tee again; grep -q 'Nothing to write' again",
        "in_plane plane-a check_rollback; in_plane plane-b kubectl get configmap later",
        """[ "$(restarts)" = "$restarted" ]""",
    ];

    private static string[] RestoreTheStore() =>
    [
        "restarted=$(api_restarts); kubectl kv restore demo -n prod --yes --to $moment",
        "in_plane plane-b kubectl wait --for=delete configmap/later --timeout=2m",
        """in_plane plane-b kubectl create configmap later; [ "$(api_restarts)" = "$restarted" ]""",
    ];

    /// <param name="command">An at sign stands for the control plane.</param>
    private static IEnumerable<string> InEach(string command) =>
        Planes.Select(plane => command.Replace("@", plane, Ordinal));

    private Task<string> RunAsync(params string[] commands) => DocShell.RunAsync(
        commands.Select(command => (command, command)),
        """
        ROOT=$PWD PROGRAMS=$(bash tests/tools/get-kubernetes.sh)
        . tests/Kv.Operator.Tests/RealNodes/hosted-plane.sh
        """,
        new Dictionary<string, string>(new KubectlPlugin(RealCluster.Kubeconfig, "prod").Variables)
        {
            ["HOME"] = _folder.Path,
            ["BUCKET"] = MinioBucket.Name,
            ["AWS_ACCESS_KEY_ID"] = MinioBucket.Id,
            ["AWS_SECRET_ACCESS_KEY"] = MinioBucket.Secret,
            ["AWS_REGION"] = "",
            ["S3_ENDPOINT"] = _bucket?.Endpoint ?? "",
        },
        TimeSpan.FromMinutes(25));
}
