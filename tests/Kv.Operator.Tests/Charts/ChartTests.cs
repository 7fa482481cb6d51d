using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using Kv.Operator.Hosting.CommandLine;
using Kv.Operator.Tests.Programs;
using Kv.Sandbox.Json;
using Kv.Testing;

namespace Kv.Operator.Tests.Charts;

/// <summary>Tests chart rendering and values validation with the real helm.</summary>
public sealed class ChartTests : IDisposable
{
    private readonly Helm _helm = new();

    public static TheoryData<string> ValueSets => [.. ChartFiles.ValueSets];

    public static TheoryData<string, string, string> Wrong => new()
    {
        { "kv-operator", "replicaCont=2", "additional properties 'replicaCont' not allowed" },
        { "kv-operator", "config.workers=0", "at '/config/workers': minimum: got 0, want 1" },
        { "kv-operator", "config.logFormat=xml", "at '/config/logFormat': value must be one of 'json', 'text'" },
        { "kv-operator", "image.digest=sha256:12", "at '/image/digest'" },
        { "kv-operator", "image.registry=ghcr.io/", "at '/image/registry'" },
        { "kv-operator", "config.healthPort=8080", "config.healthPort and config.metricsPort must differ" },
        { "kv-operator", "watchNamespaces={Team_A}", "at '/watchNamespaces/0'" },
        { "kv-cluster", "spec.replicas=30", "at '/spec/replicas': maximum: got 30, want 9" },
        { "kv-cluster", "spec.replica=3", "at '/spec': additional properties 'replica' not allowed" },
        { "kv-cluster", "spec.storage.size=plenty", "at '/spec/storage/size'" },
        { "kv-cluster", "spec.env[0].name=PATH", "at '/spec/env/0/name'" },
        { "kv-cluster", "spec.env[0].valueFrom.fieldRef=a", "additional properties 'fieldRef' not allowed" },
        { "kv-cluster", "fullnameOverride=1st", "at '/fullnameOverride'" },
    };

    [Theory]
    [MemberData(nameof(ValueSets))]
    public async Task Lint_finds_nothing(string valueSet)
    {
        string said = await _helm.RunAsync(
            "lint", "--strict", ChartFiles.ChartOf(valueSet), "--values", Path.Combine(ChartFiles.Folder, valueSet));

        Assert.Contains("0 chart(s) failed", said, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(ValueSets))]
    public async Task Helm_3_renders_the_same_output(string valueSet)
    {
        using var older = new Helm(program: "helm3");
        Assert.StartsWith("v3.", await older.RunAsync("version", "--short"), StringComparison.Ordinal);
        Assert.StartsWith("v4.", await _helm.RunAsync("version", "--short"), StringComparison.Ordinal);
        string values = Path.Combine(ChartFiles.Folder, valueSet);
        string[] words = ["template", "rel", ChartFiles.ChartOf(valueSet), "--values", values];

        Assert.Equal(await _helm.RunAsync(words), await older.RunAsync(words));
    }

    [Theory]
    [MemberData(nameof(Wrong))]
    public async Task Values_that_are_wrong_are_refused_by_name(string chart, string value, string message)
    {
        string said = await _helm.FailAsync("template", "rel", Path.Combine(ChartFiles.Folder, chart), "--set", value);

        Assert.Contains(message, said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_release_name_too_long_for_a_cluster_is_rejected()
    {
        string said = await _helm.FailAsync("template", new string('a', 41), ChartFiles.Cluster);

        Assert.Contains("set fullnameOverride", said, StringComparison.Ordinal);
    }

    /// <summary>Values such as the image and addresses become flags, which the operator must recognize.</summary>
    [Theory]
    [MemberData(nameof(ValueSets))]
    public async Task The_operator_knows_all_flags_that_it_is_given(string valueSet)
    {
        foreach (JsonObject deployment in (await RenderAsync(valueSet)).Where(each => IsOf(each, "Deployment")))
        {
            JsonObject container = deployment.Items("spec", "template", "spec", "containers").Single();

            OperatorOptions.Parse([.. container.Texts("args")], _ => null, out IReadOnlyList<string> faults);

            Assert.Empty(faults);
        }
    }

    [Theory]
    [MemberData(nameof(ValueSets))]
    public async Task Pods_are_fit_for_the_restricted_profile(string valueSet)
    {
        foreach (JsonObject each in await RenderAsync(valueSet))
        {
            JsonObject? pod = each.Text("kind") switch
            {
                "Deployment" => each.Map("spec", "template", "spec"),
                "Pod" => each.Map("spec"),
                _ => null,
            };
            if (pod is null)
                continue;
            JsonObject container = pod.Items("containers").Single();
            Assert.True(pod.Flag("securityContext", "runAsNonRoot"));
            Assert.Equal("RuntimeDefault", pod.Text("securityContext", "seccompProfile", "type"));
            Assert.True(container.Flag("securityContext", "readOnlyRootFilesystem"));
            Assert.Equal(["ALL"], container.Texts("securityContext", "capabilities", "drop"));
            Assert.False(container.Flag("securityContext", "allowPrivilegeEscalation"));
            Assert.NotNull(container.Text("resources", "limits", "memory"));
            Assert.Contains(container.Items("env"), variable =>
                variable.Text("name") == "DOTNET_EnableDiagnostics" && variable.Text("value") == "0");
            Assert.NotNull(pod["automountServiceAccountToken"]);
            Assert.False(pod.Flag("automountServiceAccountToken"));
        }
    }

    /// <summary>Selectors are immutable, so they must not contain the chart's version.</summary>
    [Theory]
    [MemberData(nameof(ValueSets))]
    public async Task Selectors_use_only_immutable_labels(string valueSet)
    {
        foreach (JsonObject each in await RenderAsync(valueSet))
        {
            JsonObject? chosen = each.Text("kind") switch
            {
                "Deployment" or "PodDisruptionBudget" => each.Map("spec", "selector", "matchLabels"),
                "Service" => each.Map("spec", "selector"),
                _ => null,
            };
            if (chosen is not null)
                Assert.Equal(["app.kubernetes.io/name", "app.kubernetes.io/instance"], chosen.Select(pair => pair.Key));
        }
    }

    [Fact]
    public async Task The_Service_does_not_select_the_Helm_test_pod()
    {
        IReadOnlyList<JsonObject> rendered = await RenderAsync("kv-operator/ci/default-values.yaml");
        JsonObject service = rendered.Single(each => IsOf(each, "Service"));
        JsonObject test = rendered.Single(each => IsOf(each, "Pod"));

        Assert.Equal("test", test.Text("metadata", "annotations", "helm.sh/hook"));
        Assert.NotEmpty(service.Pairs("spec", "selector").Except(test.Pairs("metadata", "labels")));
    }

    [Fact]
    public async Task A_digest_overrides_the_tag_and_the_registry_prefixes_both_images()
    {
        JsonObject container = (await RenderAsync("kv-operator/ci/airgap-values.yaml"))
            .Single(each => IsOf(each, "Deployment")).Items("spec", "template", "spec", "containers").Single();

        Assert.StartsWith(
            "registry.example.org:5000/kvoperator/kv-operator@sha256:0123", container.Text("image"),
            StringComparison.Ordinal);
        Assert.Contains(
            "--image-repository=registry.example.org:5000/kvoperator/kv-node", container.Texts("args"));
        Assert.Contains("--default-version=3.7.0", container.Texts("args"));
    }

    /// <summary>GitHub's registry, for example, puts repositories under their owner's name.</summary>
    [Fact]
    public async Task A_registry_may_have_a_path()
    {
        JsonObject container = (await _helm.RenderAsync(
                ChartFiles.Operator, "--set", "image.registry=ghcr.io/an-owner,members.registry=ghcr.io/an-owner"))
            .Single(each => IsOf(each, "Deployment")).Items("spec", "template", "spec", "containers").Single();

        Assert.StartsWith(
            "ghcr.io/an-owner/kvoperator/kv-operator:", container.Text("image"), StringComparison.Ordinal);
        Assert.Contains("--image-repository=ghcr.io/an-owner/kvoperator/kv-node", container.Texts("args"));
    }

    /// <summary>Kubernetes allows names that YAML takes for numbers.</summary>
    [Theory]
    [MemberData(nameof(ValueSets))]
    public async Task Names_stay_strings_even_if_they_look_like_numbers(string valueSet)
    {
        string name = valueSet.StartsWith("kv-cluster", StringComparison.Ordinal) ? "e1" : "1e1";
        string said = await _helm.RunAsync(
            "template", "12", ChartFiles.ChartOf(valueSet), "--namespace", "34",
            "--values", Path.Combine(ChartFiles.Folder, valueSet), "--set-string", $"fullnameOverride={name}");

        foreach (JsonObject each in YamlReader.Read(said).Where(each => !IsDefinition(each)))
        {
            Assert.Equal(JsonValueKind.String, each.At("metadata", "name")!.GetValueKind());
            Assert.All(
                Below(each).Where(pair => pair.Key
                    is "namespace" or "serviceAccountName" or "app.kubernetes.io/instance"),
                pair => Assert.Equal(JsonValueKind.String, pair.Value!.GetValueKind()));
        }

        static IEnumerable<KeyValuePair<string, JsonNode?>> Below(JsonNode? node) => node switch
        {
            JsonObject map => map.Concat(map.SelectMany(pair => Below(pair.Value))),
            JsonArray items => items.SelectMany(Below),
            _ => [],
        };
    }

    [Theory]
    [InlineData("{}", "https")]
    [InlineData("""{"tls":{"client":{"enabled":false}}}""", "http")]
    [InlineData("""{"tls":{"peer":{}}}""", "https")]
    [InlineData("""{"tls":{"client":{}}}""", "https")]
    [InlineData("""{"tls":{"client":{"issuer":"CertManager"}}}""", "https")]
    public async Task The_install_notes_show_the_served_URL_scheme(string spec, string scheme)
    {
        string said = await _helm.RunAsync(
            "install", "store", ChartFiles.Cluster, "--dry-run=client", "--set-json", $"spec={spec}");

        Assert.Contains($" reach it at {scheme}://store.default.svc:2379,", said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task With_authentication_the_install_notes_show_a_KvUser()
    {
        string said = await _helm.RunAsync(
            "install", "store", ChartFiles.Cluster, "--dry-run=client",
            "--set", "spec.auth.enabled=true,spec.tls.client.requireClientCertificate=true");

        Assert.Contains("kind: KvUser", said, StringComparison.Ordinal);
        Assert.DoesNotContain("store-user-tls", said, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("config.leaderElection=true", 2, 2)]
    [InlineData("config.leaderElection=false", 1, 0)]
    [InlineData("tolerations[0].key=node.kubernetes.io/unreachable", 2, 1)]
    [InlineData("tolerations[0].operator=Exists", 2, 0)]
    public async Task A_second_operator_runs_only_with_leader_election(string values, long pods, int shortTolerations)
    {
        JsonObject deployment = (await _helm.RenderAsync(ChartFiles.Operator, "--set", values))
            .Single(each => each.Text("kind") == "Deployment");

        Assert.Equal(pods, deployment.Number("spec", "replicas"));
        Assert.Equal(shortTolerations, deployment.Items("spec", "template", "spec", "tolerations")
            .Count(each => each.Number("tolerationSeconds") == 30));
    }

    /// <summary>Also checks for duplicate environment variables, which the API server rejects.</summary>
    [Theory]
    [InlineData("default", "service.namespace=$(POD_NAMESPACE),k8s.namespace.name=$(POD_NAMESPACE)", false)]
    [InlineData("extras", "k8s.pod.name=$(POD_NAME),team=storage", true)]
    public async Task Operator_telemetry_has_resource_attributes(string values, string attributes, bool isExported)
    {
        JsonObject container = (await RenderAsync($"kv-operator/ci/{values}-values.yaml"))
            .Single(each => IsOf(each, "Deployment")).Items("spec", "template", "spec", "containers").Single();
        string[] names = [.. container.Items("env").Select(variable => variable.Text("name")!)];
        JsonObject given = container.Items("env").Single(each => each.Text("name") == "OTEL_RESOURCE_ATTRIBUTES");

        Assert.StartsWith(attributes, given.Text("value"), StringComparison.Ordinal);
        Assert.Equal(names.Distinct(), names);
        Assert.True(Array.IndexOf(names, "NODE_NAME") < Array.IndexOf(names, "OTEL_RESOURCE_ATTRIBUTES"));
        Assert.Equal(isExported, names.Contains("OTEL_EXPORTER_OTLP_ENDPOINT"));
    }

    /// <summary>Uninstalling the operator must not delete the data of all clusters.</summary>
    [Fact]
    public async Task CRDs_are_kept_on_uninstall_by_default()
    {
        JsonObject[] kept = [.. (await RenderAsync("kv-operator/ci/default-values.yaml")).Where(IsDefinition)];
        JsonObject[] going =
            [.. (await _helm.RenderAsync(ChartFiles.Operator, "--set", "crds.keep=false")).Where(IsDefinition)];

        Assert.Equal(4, kept.Length);
        Assert.All(kept, each => Assert.Equal("keep", each.Text("metadata", "annotations", "helm.sh/resource-policy")));
        Assert.Equal(4, going.Length);
        Assert.All(going, each => Assert.Null(each.Text("metadata", "annotations", "helm.sh/resource-policy")));
    }

    [Fact]
    public async Task Deletion_protection_outlives_the_operator()
    {
        static bool IsPolicy(JsonObject each) =>
            each.Text("kind")?.StartsWith("ValidatingAdmissionPolicy", StringComparison.Ordinal) == true;
        JsonObject[] policies =
            [.. (await _helm.RenderAsync(ChartFiles.Operator, "--kube-version", "1.30.0")).Where(IsPolicy)];
        string uninstalled = await File.ReadAllTextAsync(Path.Combine(ChartFiles.Folder, "uninstall.yaml"));

        Assert.Equal(4, policies.Length);
        Assert.All(
            policies, each => Assert.Equal("keep", each.Text("metadata", "annotations", "helm.sh/resource-policy")));
        Assert.DoesNotContain(YamlReader.Read(uninstalled), IsPolicy);
    }

    [Fact]
    public async Task Generated_chart_files_are_up_to_date()
    {
        using var folder = new TempDirectory();
        string copy = folder["charts"];
        await Tool.RunAsync(new ProcessStartInfo("cp", ["-r", ChartFiles.Folder, copy]), TimeSpan.FromSeconds(10));
        await Tool.RunAsync(
            new ProcessStartInfo("bash", [Path.Combine(ChartFiles.Folder, "generate.sh"), copy]),
            TimeSpan.FromSeconds(60));

        (int code, string differences, _) = await Tool.TryAsync(
            new ProcessStartInfo("diff", ["-ru", ChartFiles.Folder, copy]), TimeSpan.FromSeconds(10));
        Assert.True(code == 0, $"charts/generate.sh writes something else:\n{differences}");
    }

    [Fact]
    public async Task Every_value_is_explained_in_the_chart_and_in_its_readme()
    {
        foreach (string chart in new[] { ChartFiles.Operator, ChartFiles.Cluster })
        {
            string readme = await File.ReadAllTextAsync(Path.Combine(chart, "README.md"));
            string[] lines = await File.ReadAllLinesAsync(Path.Combine(chart, "values.yaml"));
            JsonObject schema = JsonFields.ParseObject(
                await File.ReadAllTextAsync(Path.Combine(chart, "values.schema.json")));
            foreach ((string name, JsonNode? _) in YamlReader.Read(string.Join('\n', lines)).Single())
            {
                Assert.True(schema.Map("properties", name) is not null, $"{name} is not in the schema of {chart}.");
                bool isTold = readme.Contains($"| `{name}", StringComparison.Ordinal);
                Assert.True(isTold, $"{name} is not in the README of {chart}.");
            }

        }
    }

    public void Dispose() => _helm.Dispose();

    private static bool IsOf(JsonObject value, string kind) => value.Text("kind") == kind;

    private static bool IsDefinition(JsonObject value) => IsOf(value, "CustomResourceDefinition");

    private Task<IReadOnlyList<JsonObject>> RenderAsync(string valueSet) => _helm.RenderAsync(
        ChartFiles.ChartOf(valueSet), "--values", Path.Combine(ChartFiles.Folder, valueSet));
}
