using System.Text.Json.Nodes;
using Kv.Operator.Tests.Programs;
using Kv.Sandbox.Json;

namespace Kv.Operator.Tests.Charts;

/// <summary>Dashboards must load in Grafana and must not hard-code a data source.</summary>
public sealed class DashboardTests : IDisposable
{
    private readonly Helm _helm = new();

    public static TheoryData<string> Files =>
        [.. Directory.EnumerateFiles(Folder, "*.json").Select(path => Path.GetFileName(path))];

    private static string Folder => Path.Combine(ChartFiles.Operator, "files", "dashboards");

    /// <summary>The PromQL expressions of all panels.</summary>
    public static IEnumerable<string> Expressions() => Directory.EnumerateFiles(Folder, "*.json").SelectMany(path =>
        PanelsOf(JsonFields.ParseObject(File.ReadAllText(path)))
            .SelectMany(panel => panel.Items("targets").Select(target => target.Text("expr") ?? "")));

    /// <summary>The selectors from which the dashboards' variables take their values.</summary>
    public static IEnumerable<string> VariableSelectors() => Directory.EnumerateFiles(Folder, "*.json")
        .SelectMany(path => JsonFields.ParseObject(File.ReadAllText(path)).Items("templating", "list"))
        .Where(variable => variable.Text("type") == "query")
        .Select(variable => variable.Text("query", "query")!)
        .Select(query => query["label_values(".Length..query.LastIndexOf(',')]);

    [Theory]
    [MemberData(nameof(Files))]
    public void Panels_have_titles_units_and_distinct_positions(string name)
    {
        JsonObject dashboard = JsonFields.ParseObject(File.ReadAllText(Path.Combine(Folder, name)));
        JsonObject[] panels = [.. PanelsOf(dashboard)];

        Assert.InRange(panels.Length, 6, 60);
        Assert.Equal(panels.Length, panels.Select(each => each.Number("id")).Distinct().Count());
        Assert.Equal(panels.Length, panels.Select(each => each["gridPos"]!.ToJsonString()).Distinct().Count());
        Assert.Equal("datasource", dashboard.Items("templating", "list").First().Text("name"));
        foreach (JsonObject panel in panels.Where(each => each.Text("type") != "row"))
        {
            Assert.NotEmpty(panel.Text("title")!);
            Assert.NotNull(panel.Text("fieldConfig", "defaults", "unit"));
            Assert.Equal("${datasource}", panel.Text("datasource", "uid"));
            Assert.NotEmpty(panel.Items("targets"));
            Assert.All(panel.Items("targets"), target => Assert.NotEmpty(target.Text("expr")!));
        }
    }

    /// <summary>Clusters with the same name in different namespaces must not be merged.</summary>
    [Fact]
    public void Queries_by_cluster_also_group_by_namespace()
    {
        JsonObject[] asked =
        [
            .. PanelsOf(JsonFields.ParseObject(File.ReadAllText(Path.Combine(Folder, "clusters.json"))))
                .SelectMany(panel => panel.Items("targets")),
        ];

        Assert.Contains(asked, each => each.Text("legendFormat")!.Contains("{{job}}", StringComparison.Ordinal));
        foreach (JsonObject each in asked)
        {
            Assert.DoesNotContain("{{job}}", each.Text("legendFormat")!.Replace(
                "{{namespace}}/{{job}}", "", StringComparison.Ordinal), StringComparison.Ordinal);
            Assert.DoesNotContain("(job", each.Text("expr"), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Each_dashboard_is_in_a_ConfigMap_unchanged()
    {
        JsonObject[] maps =
        [
            .. (await _helm.RenderAsync(ChartFiles.Operator, "--set", "dashboards.enabled=true"))
                .Where(each => each.Text("kind") == "ConfigMap"),
        ];

        Assert.Equal(Files.Count, maps.Length);
        foreach (JsonObject map in maps)
        {
            Assert.Equal("1", map.Text("metadata", "labels", "grafana_dashboard"));
            (string name, string text) = map.Pairs("data").Single();
            Assert.Equal((await File.ReadAllTextAsync(Path.Combine(Folder, name))).TrimEnd(), text.TrimEnd());
        }
    }

    public void Dispose() => _helm.Dispose();

    private static IEnumerable<JsonObject> PanelsOf(JsonObject dashboard) => dashboard.Items("panels");
}
