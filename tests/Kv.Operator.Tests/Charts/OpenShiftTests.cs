using System.Diagnostics;
using System.Text.Json.Nodes;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Sandbox;
using Kv.Sandbox.Json;
using Kv.Testing;

namespace Kv.Operator.Tests.Charts;

/// <summary>OpenShift's restricted-v2 rejects a pod that names its user or its groups.</summary>
public sealed class OpenShiftTests(ApiServerFixture api) : IClassFixture<ApiServerFixture>, IDisposable
{
    private const string ValuesFile = "values-openshift.yaml";

    private static readonly string[] WithoutIds = ["runAsNonRoot", "seccompProfile"];

    private readonly TempDirectory _folder = new();

    [Theory]
    [InlineData("openshift: true")]
    [InlineData("podSecurityContext: { runAsUser: null, runAsGroup: null, fsGroup: null }")]
    public async Task The_switch_and_the_released_null_values_leave_the_IDs_out_of_every_pod(string values)
    {
        await File.WriteAllTextAsync(_folder["values.yaml"], values);
        using var helm = new Helm();

        IReadOnlyList<JsonObject> rendered = await helm.RenderAsync(ChartFiles.Operator, "-f", _folder["values.yaml"]);

        JsonObject deployment = rendered.Single(each => each.Text("kind") == "Deployment");
        Assert.Equal(WithoutIds, SecurityFieldsOf(deployment.Map("spec", "template")!));
        Assert.Equal(WithoutIds, SecurityFieldsOf(rendered.Single(each => each.Text("kind") == "Pod")));
    }

    [Fact]
    public async Task The_file_of_the_packaged_chart_survives_an_upgrade_with_Helm_3()
    {
        string space = $"--namespace={await api.NamespaceAsync()}";
        using var helm = new Helm(api.Kubectl.Kubeconfig, "helm3");
        await helm.RunAsync("package", ChartFiles.Operator, "--destination", _folder.Path);
        string package = Directory.GetFiles(_folder.Path, "*.tgz").Single();
        var unpack = new ProcessStartInfo("tar", ["-xzf", package, "-C", _folder.Path]);
        await Tool.RunAsync(unpack, TimeSpan.FromMinutes(1));

        // Other tests share this API server, so the release must have no cluster-wide objects.
        const string Namespaced = "--set=crds.enabled=false,rbac.create=false,rbac.aggregate=false";
        string[] upgrade =
        [
            "upgrade", "--install", "kv-operator", package, space, Namespaced, "--set=deletionProtection=false",
            "--reset-then-reuse-values", "--values", Path.Combine(_folder.Path, "kv-operator", ValuesFile),
        ];
        await helm.RunAsync(upgrade);
        await helm.RunAsync(upgrade);

        JsonObject deployment =
            JsonFields.ParseObject(await api.Kubectl.RunAsync("get", "deployment/kv-operator", space, "-ojson"));
        Assert.Equal(WithoutIds, SecurityFieldsOf(deployment.Map("spec", "template")!));
    }

    public void Dispose() => _folder.Dispose();

    private static IEnumerable<string> SecurityFieldsOf(JsonObject pod) =>
        pod.Map("spec", "securityContext")!.Select(field => field.Key).Order(StringComparer.Ordinal);
}
