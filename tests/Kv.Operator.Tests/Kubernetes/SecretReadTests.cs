using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Client;
using Kv.Kubernetes.Configuration;
using Kv.Kubernetes.Metrics;
using Kv.Testing;

namespace Kv.Operator.Tests.Kubernetes;

/// <summary>A routine reconcile reads each Secret once, unless that could hide a change that matters.</summary>
[Quick]
public sealed class SecretReadTests
{
    private const string Path = "/api/v1/namespaces/n/secrets/a";

    [Theory]
    [InlineData("nothing", "1")]
    [InlineData("a write that conflicts", "2")]
    [InlineData("urgent work", "2")]
    [InlineData("the next reconcile", "2")]
    [InlineData("a long time", "2")]
    public async Task A_Secret_is_read_again_only_after_something_that_calls_for_it(string between, string version)
    {
        var time = new ManualTime();
        using var metrics = new RuntimeMetrics();
        await using FakeApiServer server = await FakeApiServer.StartAsync();
        var config = new KubernetesClientConfiguration { Host = server.Url };
        using var client = new KubernetesApiClient(config, metrics, time);
        server.On($"GET {Path}", Answers.Json(Secret("1")), Answers.Json(Secret("2")));
        server.On($"DELETE {Path}", Answers.Status(409, "Conflict", "it has changed"));
        RoutineWork.IsCurrent = true;
        V1Secret first = (await client.GetAsync<V1Secret>("a", "n"))!;
        first.Metadata.ResourceVersion = "changed by its reader";

        if (between == "a write that conflicts")
            await Assert.ThrowsAsync<KubernetesException>(() => client.DeleteAsync<V1Secret>("a", "n", new()));
        if (between is "urgent work" or "the next reconcile")
            RoutineWork.IsCurrent = between == "the next reconcile";
        if (between == "a long time")
            time.Advance(TimeSpan.FromMinutes(1));

        Assert.Equal(version, (await client.GetAsync<V1Secret>("a", "n"))?.ResourceVersion());
    }

    private static string Secret(string version) => $$"""{ "metadata": { "resourceVersion": "{{version}}" } }""";
}
