using System.Text.Json.Nodes;
using Kv.Operator.Tests.Sandbox;
using Kv.Sandbox.Client;
using Kv.Sandbox.Json;

namespace Kv.Operator.Tests.Admission;

[Kubernetes(KubernetesAttribute.Both)]
public sealed class StorageAdmissionTests(ApiServerFixture fixture) : IClassFixture<ApiServerFixture>
{
    [Theory]
    [InlineData("size", "1")]
    [InlineData("size", "10737418240")]
    [InlineData("quota", "2")]
    public async Task A_size_without_a_unit_is_refused_in_a_new_cluster_and_as_a_change(string field, string bytes)
    {
        string storage = $"{{ {field}: '{bytes}' }}";
        string expected = $"spec.storage.{field} needs a unit";
        Assert.Matches(expected, (await Record.ExceptionAsync(() => CreateAsync(storage)))?.Message);

        string path = await CreateAsync("{ }");
        await MergeAsync($"{path}/status", "status: { phase: Running }");
        Assert.Matches(expected, await RefusalAsync(path, storage));
    }

    [Fact]
    public async Task An_adopting_cluster_may_change_its_class_until_a_member_has_joined()
    {
        string path = await CreateAsync("{ storageClassName: a }");
        Task ReportAsync(string phase) => MergeAsync(
            $"{path}/status",
            $"status: {{ clusterId: c1, adoption: {{ phase: Joining }}, members: [{{ name: m, phase: {phase} }}] }}");

        await ReportAsync("Joining");
        Assert.Null(await RefusalAsync(path, "{ storageClassName: b }"));
        await ReportAsync("Ready");
        Assert.Matches("cannot be changed", await RefusalAsync(path, "{ storageClassName: c }"));
    }

    private async Task<string> CreateAsync(string storage)
    {
        await fixture.ClustersDefinedAsync();
        string path = ObjectPath.Of("kvoperator.io/v1", "kvclusters", await fixture.NamespaceAsync());
        await fixture.Client.CreateAsync(path, YamlReader.Read($$"""
            apiVersion: kvoperator.io/v1
            kind: KvCluster
            metadata: { name: demo }
            spec: { storage: {{storage}} }
            """)[0]);
        return $"{path}/demo";
    }

    private async Task<string?> RefusalAsync(string path, string storage) =>
        (await Record.ExceptionAsync(() => MergeAsync(path, $"spec: {{ storage: {storage} }}")))?.Message;

    private Task<JsonObject> MergeAsync(string path, string yaml) =>
        fixture.Client.MergeAsync(path, YamlReader.Read(yaml)[0]);
}
