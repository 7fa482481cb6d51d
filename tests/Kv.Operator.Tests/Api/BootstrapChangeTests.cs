using System.Text.Json.Nodes;
using Kv.Operator.Tests.Sandbox;
using Kv.Sandbox.Client;
using Kv.Sandbox.Json;

namespace Kv.Operator.Tests.Api;

/// <summary>A cluster bootstraps only once, so its bootstrap source must be complete at creation and cannot change
/// once the cluster has formed.</summary>
[Kubernetes(KubernetesAttribute.Both)]
public sealed class BootstrapChangeTests(ApiServerFixture server) : IClassFixture<ApiServerFixture>
{
    private const string Named = """{"fromSnapshot":{"name":"daily"}}""";

    private const string Etcd = """{"fromEtcd":{"endpoints":["http://etcd:2379"]}}""";
    private const string Restored = """{"clusterId":"c1","restoredFrom":{"name":"daily"}}""";
    private const string Adopted = """{"clusterId":"c1","adoption":{"adoptedAt":"2026-01-01T00:00:00Z"}}""";

    private const string InVolume =
        """{"fromSnapshot":{"location":{"persistentVolumeClaim":{"claimName":"backups","path":"a/b.db"}}}}""";

    private const string InStore =
        """{"fromSnapshot":{"location":{"s3":{"bucket":"backups","key":"a/b.db","credentialsSecret":"store"}}}}""";

    [Theory]
    [InlineData(Named)]
    [InlineData(InVolume)]
    [InlineData(InStore)]
    public async Task Each_single_source_is_accepted_and_bumpRevision_is_defaulted(string bootstrap)
    {
        JsonObject made = await server.Client.GetAsync(await CreateAsync(bootstrap));

        Assert.Equal(1_000_000_000, made["spec"]?["bootstrap"]?["fromSnapshot"]?["bumpRevision"]?.GetValue<long>());
    }

    [Theory]
    [InlineData("{}", "set exactly one source in spec.bootstrap")]
    [InlineData("""{"fromSnapshot":{}}""", "set exactly one of name, location")]
    [InlineData(
        """{"fromSnapshot":{"name":"a","location":{"persistentVolumeClaim":{"claimName":"b","path":"c"}}}}""",
        "set exactly one of name, location")]
    [InlineData("""{"fromSnapshot":{"location":{}}}""", "set exactly one of location.persistentVolumeClaim")]
    [InlineData(
        """{"fromSnapshot":{"location":{"persistentVolumeClaim":{"claimName":"b","path":"../c"}}}}""",
        "location.persistentVolumeClaim.path must be a relative path")]
    [InlineData("""{"fromSnapshot":{"name":"a","bumpRevision":-1}}""", "bumpRevision")]
    public async Task An_empty_or_ambiguous_bootstrap_is_rejected(string bootstrap, string message)
    {
        var refused = await Assert.ThrowsAsync<ApiFaultException>(() => CreateAsync(bootstrap));

        Assert.Contains(message, refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Named, """{"fromSnapshot":{"name":"weekly"}}""", "cannot be changed")]
    [InlineData(Named, """{"fromSnapshot":{"bumpRevision":7}}""", "cannot be changed")]
    [InlineData(Named, "null", "spec.bootstrap cannot be added to or removed from")]
    [InlineData("null", Named, "spec.bootstrap cannot be added to or removed from")]
    [InlineData(Etcd, "null", "unless it has finished adopting etcd")]
    [InlineData("null", Etcd, "unless it has finished adopting etcd")]
    public async Task The_bootstrap_spec_is_immutable(string bootstrap, string patch, string message)
    {
        string path = await CreateAsync(bootstrap);
        await server.Client.MergeAsync($"{path}/status", JsonFields.ParseObject("""{"status":{"clusterId":"c1"}}"""));

        var refused = await Assert.ThrowsAsync<ApiFaultException>(() => server.Client.MergeAsync(
            path, JsonFields.ParseObject($$"""{ "spec": { "bootstrap": {{patch}} } }""")));

        Assert.Contains(message, refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Named, Restored, Etcd)]
    [InlineData(Etcd, Adopted, Named)]
    public async Task A_finished_bootstrap_can_be_removed_and_added_again(string bootstrap, string status, string other)
    {
        string path = await CreateAsync(bootstrap);
        await server.Client.MergeAsync($"{path}/status", JsonFields.ParseObject($$"""{ "status": {{status}} }"""));
        Task<JsonObject> SetAsync(string value) =>
            server.Client.MergeAsync(path, JsonFields.ParseObject($$"""{ "spec": { "bootstrap": {{value}} } }"""));

        Assert.Null((await SetAsync("null"))["spec"]!["bootstrap"]);
        await Assert.ThrowsAsync<ApiFaultException>(() => SetAsync(other));
        Assert.NotNull((await SetAsync(bootstrap))["spec"]!["bootstrap"]);
    }

    [Theory]
    [InlineData("EarlierLife", true)]
    [InlineData("BackupsUnreadable", true)]
    [InlineData("Unschedulable", false)]
    public async Task Only_a_cluster_that_waits_for_a_choice_accepts_a_first_snapshot(string reason, bool isAccepted)
    {
        string path = await CreateAsync("null");
        await server.Client.MergeAsync(
            $"{path}/status", JsonFields.ParseObject($$"""{ "status": { "problems": [{"reason":"{{reason}}"}] } }"""));

        Exception? refusal = await Record.ExceptionAsync(() => server.Client.MergeAsync(
            path, JsonFields.ParseObject($$"""{ "spec": { "bootstrap": {{Named}} } }""")));

        Assert.Equal(isAccepted, refusal is null);
    }

    [Fact]
    public async Task A_cluster_that_has_not_formed_accepts_another_snapshot()
    {
        string path = await CreateAsync(Named);

        await server.Client.MergeAsync(
            path, JsonFields.ParseObject("""{"spec":{"bootstrap":{"fromSnapshot":{"name":"weekly"}}}}"""));

        Assert.Equal("weekly", (await server.Client.GetAsync(path)).Text("spec", "bootstrap", "fromSnapshot", "name"));
    }

    [Fact]
    public async Task A_standby_has_no_bootstrap_and_stays_one_until_it_is_promoted()
    {
        const string Standby = """ "standby": { "destination": { "s3": { "bucket": "backups" } } } """;
        string path = await server.ClusterAsync($"{{{Standby}}}");
        Task RemoveAsync() => server.Client.MergeAsync(path, JsonFields.ParseObject("""{"spec":{"standby":null}}"""));

        var both = await Assert.ThrowsAsync<ApiFaultException>(() => CreateAsync($"{Named}, {Standby}"));
        var removed = await Assert.ThrowsAsync<ApiFaultException>(RemoveAsync);

        Assert.Contains("cannot both be set", both.Message, StringComparison.Ordinal);
        Assert.Contains("promote it with a KvRestore", removed.Message, StringComparison.Ordinal);
        await server.Client.MergeAsync($"{path}/status", JsonFields.ParseObject("""{"status":{"clusterId":"c1"}}"""));
        await RemoveAsync();
    }

    private Task<string> CreateAsync(string bootstrap) =>
        server.ClusterAsync($$"""{ "replicas": 1, "bootstrap": {{bootstrap}} }""");
}
