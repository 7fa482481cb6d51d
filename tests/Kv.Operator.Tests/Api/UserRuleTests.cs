using System.Text.Json.Nodes;
using Kv.Operator.Tests.Sandbox;
using Kv.Sandbox.Client;
using Kv.Sandbox.Json;

namespace Kv.Operator.Tests.Api;

[Kubernetes(KubernetesAttribute.Both)]
public sealed class UserRuleTests(ApiServerFixture server) : IClassFixture<ApiServerFixture>
{
    [Theory]
    [InlineData("""{"cluster":"other"}""", "cannot be changed")]
    [InlineData("""{"username":"other"}""", "cannot be changed")]
    [InlineData("""{"secret":{"namespaceName":"other"}}""", "cannot be changed")]
    [InlineData("""{"permissions":[{"access":"Read"}]}""", "either prefix or key")]
    [InlineData("""{"permissions":[{"access":"Read","prefix":"a","rangeEnd":"b"}]}""", "a key that sorts before it")]
    [InlineData("""{"permissions":[{"access":"Read","key":"b","rangeEnd":"a"}]}""", "a key that sorts before it")]
    [InlineData("""{"permissions":[{"prefix":"a"}]}""", "access")]
    public async Task A_wrong_change_is_refused_with_its_cause(string spec, string message)
    {
        await server.ClustersDefinedAsync();
        string path = ObjectPath.Of("kvoperator.io/v1", "kvusers", await server.NamespaceAsync());
        await server.Client.CreateAsync(path, JsonFields.ParseObject(
            """{"apiVersion":"kvoperator.io/v1","kind":"KvUser","metadata":{"name":"a"},"spec":{"cluster":"demo"}}"""));

        var refused = await Assert.ThrowsAsync<ApiFaultException>(
            () => server.Client.MergeAsync($"{path}/a", new JsonObject { ["spec"] = JsonNode.Parse(spec) }));

        Assert.Contains(message, refused.Message, StringComparison.Ordinal);
    }
}
