using System.Net;
using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Client;
using Kv.Kubernetes.Configuration;
using Kv.Kubernetes.Json;
using Kv.Kubernetes.Metrics;
using Kv.Testing;

namespace Kv.Operator.Tests.Kubernetes;

[Quick]
public sealed class ClientTests : IAsyncLifetime
{
    private const string Pods = "/api/v1/namespaces/n/pods";

    private readonly RuntimeMetrics _metrics = new();
    private FakeApiServer _server = null!;
    private KubernetesApiClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await FakeApiServer.StartAsync();
        _client = new KubernetesApiClient(Configuration(), _metrics);
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        _metrics.Dispose();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task Reads_an_object_or_null()
    {
        _server.On($"GET {Pods}/a", Answers.Json(Answers.Pod("a", "7")));

        var pod = await _client.GetAsync<V1Pod>("a", "n");

        Assert.Equal("uid-a", pod?.Uid());
        Assert.Null(await _client.GetAsync<V1Pod>("b", "n"));
        await Assert.ThrowsAsync<ArgumentException>(() => _client.GetAsync<V1Pod>("..", "n"));
        await Assert.ThrowsAsync<ArgumentException>(() => _client.GetAsync<V1Pod>("", "n"));
    }

    [Fact]
    public async Task Lists_page_by_page()
    {
        _server.On(
            $"GET {Pods}",
            Answers.Json(Answers.PodList("9", "token/1", Answers.PodItem("a", "1"))),
            Answers.Json(Answers.PodList("9", "", Answers.PodItem("b", "2"))));

        var list = await _client.ListAllAsync<V1Pod>(
            new ListOptions { Namespace = "n", LabelSelector = "app in (kv,x)", FieldSelector = "spec.nodeName=w" });

        Assert.Equal(["a", "b"], list.Items.Select(each => each.Name()));
        Assert.All(list.Items, each => Assert.Equal(("v1", "Pod"), (each.ApiVersion, each.Kind)));
        Assert.Equal("9", list.Metadata.ResourceVersion);
        var first = await _server.RequestAsync($"GET {Pods}");
        Assert.Equal(("500", "app in (kv,x)"), (first.Query("limit"), first.Query("labelSelector")));
        Assert.Equal("spec.nodeName=w", first.Query("fieldSelector"));
        Assert.Equal("token/1", (await _server.RequestAsync($"GET {Pods}", 2)).Query("continue"));
    }

    [Fact]
    public async Task An_expired_paged_list_is_retried_without_paging()
    {
        _server.On(
            $"GET {Pods}",
            Answers.Json(Answers.PodList("9", "old", Answers.PodItem("a", "1"))),
            Answers.Status(410, "Expired", "The provided continue parameter is too old"),
            Answers.Json(Answers.PodList("12", "", Answers.PodItem("a", "1"), Answers.PodItem("c", "11"))));

        var list = await _client.ListAllAsync<V1Pod>(new ListOptions { Namespace = "n" });

        Assert.Equal(["a", "c"], list.Items.Select(each => each.Name()));
        var third = await _server.RequestAsync($"GET {Pods}", 3);
        Assert.Equal(("", ""), (third.Query("limit"), third.Query("continue")));
    }

    [Fact]
    public async Task A_metadata_only_list_sets_the_Accept_header()
    {
        _server.On($"GET {Pods}", Answers.Json(Answers.PodList("9", "")));

        await _client.ListAllAsync<V1Pod>(new ListOptions { Namespace = "n", MetadataOnly = true });

        string accept = (await _server.RequestAsync($"GET {Pods}")).Header("Accept");
        Assert.Equal("application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1", accept);
    }

    [Fact]
    public async Task Create_update_and_status_update_are_separate_requests()
    {
        _server.On($"POST {Pods}", Answers.Json(Answers.Pod("a", "1"), 201));
        _server.On($"PATCH {Pods}/a", Answers.Json(Answers.Pod("a", "2")));
        _server.On($"PATCH {Pods}/a/status", Answers.Json(Answers.Pod("a", "3")));
        var pod = new V1Pod { Metadata = new() { Name = "a", NamespaceProperty = "n" } };

        pod = await _client.CreateAsync(pod, new WriteOptions { FieldManager = "kv", DryRun = true });
        pod = await _client.PatchAsync(pod, pod);
        pod = await _client.PatchStatusAsync(pod, pod);

        Assert.Equal("3", pod.ResourceVersion());
        var created = await _server.RequestAsync($"POST {Pods}");
        Assert.Equal(("kv", "All"), (created.Query("fieldManager"), created.Query("dryRun")));
        Assert.Equal("Pod", (string?)created.Json?["kind"]);
        Assert.Equal("""{"metadata":{"resourceVersion":"1"}}""", (await _server.RequestAsync($"PATCH {Pods}/a")).Body);
    }

    [Fact]
    public async Task Patches_send_their_content_type()
    {
        _server.On($"PATCH {Pods}/a", Answers.Json(Answers.Pod("a", "2")));
        var pod = new V1Pod { Metadata = new() { Name = "a", NamespaceProperty = "n" } };
        const string Operations = """[{"op":"remove","path":"/metadata/finalizers/0"}]""";

        await _client.PatchAsync(pod, new V1Patch(JsonNode.Parse(Operations), V1Patch.PatchType.JsonPatch));
        await _client.PatchAsync(pod, MergePatches.Of(new { metadata = new { labels = new { a = "b" } } }));

        var first = await _server.RequestAsync($"PATCH {Pods}/a");
        Assert.Equal("application/json-patch+json", first.Header("Content-Type"));
        Assert.Equal(Operations, first.Body);
        var second = await _server.RequestAsync($"PATCH {Pods}/a", 2);
        Assert.Equal("application/merge-patch+json", second.Header("Content-Type"));
        Assert.Equal("""{"metadata":{"labels":{"a":"b"}}}""", second.Body);
    }

    [Fact]
    public async Task Apply_forces_ownership_and_accepts_201()
    {
        _server.On($"PATCH {Pods}/a", Answers.Json(Answers.Pod("a", "1"), 201));
        var pod = new V1Pod
        {
            Metadata = new() { Name = "a", NamespaceProperty = "n", ManagedFields = [new V1ManagedFieldsEntry()] },
            Spec = new() { Hostname = "h" },
            Status = new() { Phase = "Running" },
        };

        await _client.ApplyAsync(pod, "kv");

        var applied = await _server.RequestAsync($"PATCH {Pods}/a");
        Assert.Equal("application/apply-patch+yaml", applied.Header("Content-Type"));
        Assert.Equal(("kv", "true"), (applied.Query("fieldManager"), applied.Query("force")));
        Assert.Equal(
            """{"apiVersion":"v1","kind":"Pod","metadata":{"name":"a","namespace":"n"},"spec":{"hostname":"h"}}""",
            applied.Body);
    }

    [Fact]
    public async Task Delete_sends_preconditions_and_options()
    {
        _server.On($"DELETE {Pods}/a", Answers.Json("""{"kind":"Status","apiVersion":"v1","status":"Success"}"""));
        _server.On($"DELETE {Pods}/b", Answers.Status(409, "Conflict", "the UID in the precondition does not match"));
        var pod = new V1Pod { Metadata = new() { Name = "a", NamespaceProperty = "n", Uid = "u-1" } };
        var options = new V1DeleteOptions
        {
            PropagationPolicy = "Foreground",
            GracePeriodSeconds = 0,
            Preconditions = new V1Preconditions { Uid = "u", ResourceVersion = "5" },
        };

        Assert.True(await _client.DeleteAsync(pod));
        var conflict = await Assert.ThrowsAsync<KubernetesException>(() =>
            _client.DeleteAsync<V1Pod>("b", "n", options));
        Assert.False(await _client.DeleteAsync<V1Pod>("c", "n"));

        Assert.True(conflict.IsConflict);
        Assert.Equal("u-1", (string?)(await _server.RequestAsync($"DELETE {Pods}/a")).Json?["preconditions"]?["uid"]);
        var body = (await _server.RequestAsync($"DELETE {Pods}/b")).Json!;
        Assert.Equal("5", (string?)body["preconditions"]?["resourceVersion"]);
        Assert.Equal(("Foreground", 0L), ((string?)body["propagationPolicy"], (long?)body["gracePeriodSeconds"]));
    }

    [Fact]
    public async Task A_validation_error_includes_its_field_causes()
    {
        const string Details = """
            {"name":"a","kind":"Pod",
             "causes":[{"reason":"FieldValueInvalid","message":"Invalid value: 0","field":"spec.x"}]}
            """;
        _server.On($"POST {Pods}", Answers.Status(422, "Invalid", "Pod is invalid", Details.ReplaceLineEndings("")));
        var pod = new V1Pod { Metadata = new() { Name = "a", NamespaceProperty = "n" } };

        var refusal = await Assert.ThrowsAsync<KubernetesException>(() => _client.CreateAsync(pod));

        Assert.True(refusal.IsInvalid);
        Assert.Equal(("spec.x", "Invalid value: 0"), (refusal.Causes[0].Field, refusal.Causes[0].Message));
        Assert.Contains($"POST api/v1/namespaces/n/pods: Pod is invalid", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_error_from_a_proxy_is_reported()
    {
        _server.On($"GET {Pods}/a", async context =>
        {
            context.Response.StatusCode = 502;
            await Microsoft.AspNetCore.Http.HttpResponseWritingExtensions.WriteAsync(
                context.Response, "<html>bad gateway");
        });

        var refusal = await Assert.ThrowsAsync<KubernetesException>(() => _client.GetAsync<V1Pod>("a", "n"));

        Assert.Equal(HttpStatusCode.BadGateway, refusal.Code);
        Assert.Contains("bad gateway", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_conflicting_update_is_retried_on_the_latest_version()
    {
        _server.On(
            $"GET {Pods}/a", Answers.Json(Answers.Pod("a", "1")), Answers.Json(Answers.Pod("a", "2")));
        _server.On(
            $"PATCH {Pods}/a",
            Answers.Status(409, "Conflict", "the object has been modified"),
            Answers.Json(Answers.Pod("a", "3")));

        var changed = await _client.ModifyAsync<V1Pod>("a", "n", pod =>
        {
            pod.SetAnnotation("k", "v");
            return true;
        });

        Assert.Equal("3", changed?.ResourceVersion());
        var second = await _server.RequestAsync($"PATCH {Pods}/a", 2);
        Assert.Equal("2", (string?)second.Json?["metadata"]?["resourceVersion"]);
        Assert.Equal("v", (string?)second.Json?["metadata"]?["annotations"]?["k"]);
    }

    [Fact]
    public async Task Unknown_fields_of_a_pod_survive_a_change()
    {
        const string Pod = """
            {"metadata":{"name":"a","namespace":"n","resourceVersion":"4","labels":{"old":"1"},"future":[1]},
             "spec":{"future":true,"containers":[{"name":"c","future":{"deep":1},"resources":{"limits":{"cpu":1}}}]}}
            """;
        _server.On($"GET {Pods}/a", Answers.Json(Pod));
        _server.On($"PATCH {Pods}/a", Answers.Json(Pod));

        await _client.ModifyAsync<V1Pod>("a", "n", pod => pod.Labels().Remove("old") && pod.Labels().TryAdd("b", "2"));

        Assert.Equal(
            """{"metadata":{"labels":{"old":null,"b":"2"},"resourceVersion":"4"}}""",
            (await _server.RequestAsync($"PATCH {Pods}/a")).Body);
    }

    [Fact]
    public async Task An_empty_list_written_as_null_is_an_empty_list()
    {
        _server.On($"GET {Pods}", Answers.Json("""{"items":null}"""));

        Assert.Empty(await _client.ListAsync<V1Pod>("n"));
    }

    [Fact]
    public async Task Impersonation_is_in_every_request()
    {
        var config = Configuration() with
        {
            Impersonation = [("Impersonate-User", "jane"), ("Impersonate-Group", "a")],
        };
        using var client = new KubernetesApiClient(config, _metrics);
        _server.On($"GET {Pods}/a", Answers.Json(Answers.Pod("a", "7")));

        await client.GetAsync<V1Pod>("a", "n");

        var request = await _server.RequestAsync($"GET {Pods}/a");
        Assert.Equal(("jane", "a"), (request.Header("Impersonate-User"), request.Header("Impersonate-Group")));
    }

    private KubernetesClientConfiguration Configuration() => new() { Host = _server.Url, Namespace = "n" };
}
