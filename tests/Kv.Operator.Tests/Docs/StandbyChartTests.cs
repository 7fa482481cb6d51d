using System.Text.Json.Nodes;
using Kv.Operator.Tests.Charts;
using Kv.Operator.Tests.Programs;
using Kv.Plugin.Clusters;
using Kv.Sandbox.Json;

namespace Kv.Operator.Tests.Docs;

/// <summary>What the charts' folder has for a second site.</summary>
public sealed class StandbyChartTests
{
    [Fact]
    public async Task The_documented_values_move_the_backups_and_keep_every_safeguard()
    {
        using var helm = new Helm();
        string[] words = DocCommand.On("docs/backup/two-sites/git.md")
            .Single(command => command.StartsWith("helm install", StringComparison.Ordinal))
            .Split([' ', '\\', '\n'], StringSplitOptions.RemoveEmptyEntries);
        string[] flags =
        [
            .. words.SkipWhile(word => word != "demo-values.json").Skip(1).Select(word =>
                word.StartsWith("charts/", StringComparison.Ordinal) ? Path.Combine(ChartFiles.Root, word) : word),
        ];

        JsonObject rendered = Assert.Single(await helm.RenderAsync(
            ChartFiles.Cluster,
            [
                "--values", Path.Combine(ChartFiles.Cluster, ValuesFiles.Production), .. flags,
                $"--set=spec.snapshots.destination.encryption.recipients={{age1{new string('q', 58)}}}",
            ]));

        Assert.Empty(ProductionGaps.Of(new ClusterView(rendered)));
        Assert.Equal("backups-east", rendered.Text("spec", "standby", "destination", "s3", "bucket"));
        Assert.Equal("backups-west", new ClusterView(rendered).ArchiveDestination!["s3"]!["bucket"]!.ToString());
    }

    [Theory]
    [InlineData("Standby", "Following True Replaying", "Healthy")]
    [InlineData("Standby", "Following False CatchingUp", "Progressing")]
    [InlineData("Standby", "Following False WrongKey", "Degraded")]
    [InlineData("Hibernated", "Hibernated True Asleep,Degraded True Replaced", "Degraded")]
    public async Task Argo_CD_shows_whether_a_site_needs_a_person(string phase, string conditions, string health)
    {
        string yaml = await File.ReadAllTextAsync(Path.Combine(ChartFiles.Folder, "argocd-health.yaml"));
        IEnumerable<string> items = conditions.Split(',').Select(each => each.Split(' '))
            .Select(each => $"{{ type = '{each[0]}', status = '{each[1]}', reason = '{each[2]}' }}");
        string program = $$"""
            obj = { metadata = {}, status = { phase = '{{phase}}', conditions = { {{string.Join(',', items)}} } } }
            local function check()
            {{YamlReader.Read(yaml)[0].Text("data", "resource.customizations.health.kvoperator.io_KvCluster")}}
            end
            io.write(check().status)
            """;

        Assert.Equal(health, await Tool.RunAsync(new("lua5.1", ["-e", program]), TimeSpan.FromMinutes(1)));
    }
}
