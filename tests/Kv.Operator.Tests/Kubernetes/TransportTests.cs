using System.Threading.Channels;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Client;
using Kv.Kubernetes.Configuration;
using Kv.Testing;
using Microsoft.AspNetCore.Http;

namespace Kv.Operator.Tests.Kubernetes;

/// <summary>Tests what must hold although KubernetesClient does not provide it.</summary>
[Quick]
public sealed class TransportTests
{
    private const string Pod = "/api/v1/namespaces/n/pods/a";

    [Fact]
    public async Task A_request_follows_the_path_and_user_of_the_kubeconfig()
    {
        await using var fixture = await ClientFixture.StartAsync();
        fixture.Server.On($"GET /base{Pod}", Answers.Json(Answers.Pod("a", "1")));
        using var folder = new TempDirectory();
        File.WriteAllText(folder["config"], ConfigurationTests.Simple(
            "{username: a, password: b, as: jane}", $"{{server: '{fixture.Server.Url}base'}}"));
        using var client = new KubernetesApiClient(
            KubernetesClientConfiguration.BuildConfigFromConfigFile(folder["config"]), fixture.Metrics);

        Assert.NotNull(await client.GetAsync<V1Pod>("a", "n"));

        string[] headers = ["Authorization", "Impersonate-User", "User-Agent"];
        Assert.Equal(["Basic YTpi", "jane", "kv-operator"], headers.Select(fixture.Server.Requests.Single().Header));
    }

    [Fact]
    public async Task A_request_goes_through_the_proxy_of_the_kubeconfig()
    {
        await using var target = await ClientFixture.StartAsync();
        await using var proxy = await ClientFixture.StartAsync();
        proxy.Server.On($"GET {Pod}", Answers.Json(Answers.Pod("a", "1")));
        using var folder = new TempDirectory();
        File.WriteAllText(folder["config"], ConfigurationTests.Simple(
            "{token: t, as: jane, as-uid: 7}", $"{{server: '{target.Server.Url}', proxy-url: '{proxy.Server.Url}'}}"));
        using var client = new KubernetesApiClient(
            KubernetesClientConfiguration.BuildConfigFromConfigFile(folder["config"]), proxy.Metrics);

        Assert.NotNull(await client.GetAsync<V1Pod>("a", "n"));

        Assert.Equal("7", proxy.Server.Requests.Single().Header("Impersonate-Uid"));
        Assert.Empty(target.Server.Requests);
    }

    [Fact]
    public async Task An_endless_error_in_an_unknown_charset_is_cut_short()
    {
        await using var fixture = await ClientFixture.StartAsync();
        fixture.Server.On($"GET {Pod}", async context =>
        {
            (context.Response.StatusCode, context.Response.ContentType) = (502, "text/plain; charset=none");
            await context.Response.WriteAsync(new string('x', 2 << 20));
            await new TaskCompletionSource().Task.WaitAsync(fixture.CancellationToken);
        });

        var failure = await Assert.ThrowsAsync<KubernetesException>(() =>
            fixture.Client.GetAsync<V1Pod>("a", "n").WaitAsync(TimeSpan.FromMinutes(1)));

        Assert.InRange(failure.Message.Length, 1024, 1200);
    }

    [Fact]
    public async Task A_watch_outlives_the_token_that_opened_it()
    {
        await using var fixture = await ClientFixture.StartAsync();
        var names = Channel.CreateBounded<string>(1);
        fixture.Server.On("WATCH /api/v1/pods", async context =>
        {
            await foreach (string name in names.Reader.ReadAllAsync(fixture.CancellationToken))
                await context.Response.WriteAsync($$"""{"type":"ADDED","object":{{Answers.Pod(name, "1")}}}""" + "\n");
        });
        int count = 0;
        var client = fixture.AddClient(RenewedCredential.OfFiles(
            _ => Task.FromResult(new k8s.KubernetesClientConfiguration { AccessToken = $"t{++count}" }), fixture.Time));
        await using var watch = client.WatchAsync<V1Pod>(new WatchOptions()).GetAsyncEnumerator();
        await names.Writer.WriteAsync("before");
        Assert.True(await watch.MoveNextAsync());

        fixture.Time.Advance(TimeSpan.FromMinutes(1));
        await client.GetAsync<V1Pod>("a", "n");
        await names.Writer.WriteAsync("after");

        Assert.True(await watch.MoveNextAsync());
        Assert.Equal("after", watch.Current.Entity.Name());
        Assert.Equal(["Bearer t1", "Bearer t2"], fixture.Server.Requests.Select(each => each.Header("Authorization")));
    }
}
