using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Operator.Tests.Charts;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Sandbox;
using Kv.Sandbox.Client;
using Kv.Sandbox.Json;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Monitoring;

/// <summary>The notes of both charts say if Prometheus would ignore their monitors and rules. Each test has its own
/// API server, because the charts look for a Prometheus in all namespaces.</summary>
public sealed partial class SelectionNotesTests : IAsyncLifetime
{
    private const string StackLabel = """{ "matchLabels": { "release": "kube-prometheus-stack" } }""";
    private const string ClusterValues = "--set=podMonitor.enabled=true,prometheusRule.enabled=true";
    private const string Check = "--set=checkPrometheus=true";

    private static readonly string[] SelectorPrefixes = ["podMonitor", "serviceMonitor", "rule"];

    private readonly SharedApiServer _api = new();
    private readonly TempDirectory _folder = new();
    private Helm _helm = null!;

    [Fact]
    public async Task A_default_stack_selects_the_values_of_the_page_and_the_notes_report_another_label()
    {
        const string Page = "docs/operate/monitoring.md";
        await File.WriteAllTextAsync(_folder["page.yaml"], DocPage.Blocks(Page, "yaml")[0]);
        string[] values = ["--values", _folder["page.yaml"], "--set=crds.enabled=false"];
        await DefineAsync("Prometheus", "prometheuses");
        await ApplyPrometheusAsync("main", StackLabel, namespaceSelector: "{}");

        Assert.DoesNotContain("Prometheus", await NotesAsync(ChartFiles.Operator, values), OrdinalIgnoreCase);

        await ApplyPrometheusAsync("main", """{ "matchLabels": { "release": "metrics" } }""", namespaceSelector: "{}");
        string notes = await NotesAsync(ChartFiles.Operator, values);

        Assert.Equal(["PodMonitor", "PodMonitor", "PrometheusRule"], UnselectedKinds(notes));
        string documented = DocPage.Blocks(Page, "text").Single(block => block.StartsWith("WARNING", Ordinal)).Trim();
        Assert.Contains(documented.Replace("kv-operator,", "demo-kv-operator,", Ordinal), notes, Ordinal);
    }

    [Fact]
    public async Task The_notes_follow_the_selectors_of_the_Prometheus_Operator()
    {
        static string Requiring(string key, string condition) =>
            $$"""{ "matchExpressions": [{ "key": "{{key}}", "operator": {{condition}} }] }""";
        (string Selector, string NamespaceSelector, string? Reason)[] cases =
        [
            ("{}", "{}", null),
            ("null", "{}", "has no ruleSelector"),
            (StackLabel, "{}", "needs labels that match its ruleSelector"),
            (Requiring("team", """ "In", "values": ["a", "b"] """), "{}", null),
            (Requiring("team", """ "NotIn", "values": ["a"] """), "{}", "needs labels"),
            (Requiring("release", """ "Exists" """), "{}", "needs labels"),
            (Requiring("release", """ "DoesNotExist" """), "{}", null),
            ("{}", "null", "looks only in its own namespace"),
            ("{}", """{ "matchLabels": { "watched": "yes" } }""", null),
            ("{}", """{ "matchLabels": { "watched": "no" } }""", "needs labels on the namespace site"),
        ];
        await DefineAsync("Prometheus", "prometheuses");
        await _api.Kubectl.RunAsync("label", "namespace/site", "watched=yes");

        // This Prometheus selects nothing, which is no reason for a warning while the other one does.
        await ApplyPrometheusAsync("idle", """{ "matchLabels": { "other": "label" } }""", namespaceSelector: "{}");
        foreach ((string selector, string namespaceSelector, string? reason) in cases)
        {
            await ApplyPrometheusAsync("main", selector, namespaceSelector);

            string notes = await NotesAsync(ChartFiles.Cluster, ClusterValues, Check, "--set=commonLabels.team=a");

            Assert.Equal(reason is null ? [] : ["PodMonitor", "PrometheusRule"], UnselectedKinds(notes));
            if (reason is not null)
                Assert.Contains($"Prometheus monitoring/main {reason}", notes, Ordinal);
        }
    }

    [Fact]
    public async Task Neither_a_missing_CRD_nor_a_missing_right_fails_an_installation()
    {
        Assert.Contains("found no Prometheus", await NotesAsync(ChartFiles.Cluster, ClusterValues, Check), Ordinal);

        await DefineAsync("Prometheus", "prometheuses");
        await _api.Kubectl.RunAsync(
            "create", "role", "install", "--namespace=site", "--verb=get,list,create,update,patch",
            "--resource=secrets,kvclusters,podmonitors,prometheusrules");
        await _api.Kubectl.RunAsync(
            "create", "rolebinding", "install", "--namespace=site", "--role=install", "--user=guest");
        string kubeconfig = _folder["guest"];
        Kubeconfig.Write(kubeconfig, _api.Server.Url, _api.Server.AuthorityPem, SharedApiServer.GuestToken);
        using var guest = new Helm(kubeconfig);
        string[] install = ["upgrade", "--install", "demo", ChartFiles.Cluster, "--namespace=site", ClusterValues];

        Assert.Contains("lack the label \"release\"", await guest.RunAsync(install), Ordinal);
        Assert.Contains("forbidden", await guest.FailAsync([.. install, Check]), Ordinal);
    }

    public async ValueTask InitializeAsync()
    {
        await _api.StartedAsync();
        await _api.ClustersDefinedAsync();
        await DefineAsync("PodMonitor", "podmonitors");
        await DefineAsync("PrometheusRule", "prometheusrules");
        await _api.Client.MakeNamespaceAsync("site");
        await _api.Client.MakeNamespaceAsync("monitoring");
        _helm = new Helm(_api.Kubectl.Kubeconfig);
    }

    public async ValueTask DisposeAsync()
    {
        _helm?.Dispose();
        await _api.DisposeAsync();
        _folder.Dispose();
    }

    private static string[] UnselectedKinds(string notes) =>
        [.. Warning().Matches(notes).Select(warning => warning.Groups[1].Value)];

    private async Task<string> NotesAsync(string chart, params string[] flags)
    {
        string output = await _helm.RunAsync(
            ["install", "demo", chart, "--namespace=site", "--dry-run=server", "--output=json", .. flags]);
        return JsonFields.ParseObject(output).Text("info", "notes")!;
    }

    private async Task ApplyPrometheusAsync(string name, string selector, string namespaceSelector)
    {
        IEnumerable<string> fields = SelectorPrefixes.Select(prefix =>
            $""" "{prefix}Selector": {selector}, "{prefix}NamespaceSelector": {namespaceSelector} """);
        string path = ObjectPath.Of("monitoring.coreos.com/v1", "prometheuses", "monitoring");
        if (await _api.Client.FindAsync($"{path}/{name}") is not null)
            await _api.Client.DeleteAsync($"{path}/{name}");
        await _api.Client.CreateAsync(path, JsonFields.ParseObject($$"""
            { "apiVersion": "monitoring.coreos.com/v1", "kind": "Prometheus", "metadata": { "name": "{{name}}" },
              "spec": { {{string.Join(',', fields)}} } }
            """));
    }

    private async Task DefineAsync(string kind, string plural)
    {
        JsonObject definition = JsonFields.ParseObject($$"""
            { "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
              "metadata": { "name": "{{plural}}.monitoring.coreos.com" },
              "spec": { "group": "monitoring.coreos.com", "scope": "Namespaced",
                "names": { "kind": "{{kind}}", "plural": "{{plural}}" },
                "versions": [{ "name": "v1", "served": true, "storage": true, "schema": {
                  "openAPIV3Schema": { "type": "object", "x-kubernetes-preserve-unknown-fields": true } } }] } }
            """);
        await _api.Client.CreateAsync(
            ObjectPath.Of("apiextensions.k8s.io/v1", "customresourcedefinitions"), definition);
        await ServedKind.AwaitAsync(_api.Client, ObjectPath.Of("monitoring.coreos.com/v1", plural));
    }

    [GeneratedRegex(@"WARNING: No Prometheus selects the (\w+)")]
    private static partial Regex Warning();
}
