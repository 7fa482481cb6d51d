using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Tests.Reconciling;
using Kv.Sandbox.Json;
using Kv.Testing;

namespace Kv.Operator.Tests.Backups;

/// <summary>A snapshot goes only where the cluster allows, and exactly to the path that it names.</summary>
[Quick]
public sealed class DestinationTests : IDisposable
{
    private const string Bucket = "{ s3: { bucket: ours } }";
    private const string Schedule = $"snapshots: {{ schedule: '0 3 * * *', destination: {Bucket} }}";
    private const string Team =
        "allowedSnapshotDestinations: [{ s3: { bucket: ours, prefix: team, endpoint: 'https://s3.example' } }]";

    private const string OneClaim =
        "allowedSnapshotDestinations: [{ persistentVolumeClaim: { claimName: backups, path: a } }]";

    private readonly SnapshotHarness _harness = new();

    [Theory]
    [InlineData("replicas: 3", "persistentVolumeClaim: { claimName: backups }", true)]
    [InlineData("replicas: 3", Bucket, false)]
    [InlineData($"upgrade: {{ destination: {Bucket} }}", Bucket, true)]
    [InlineData(Schedule, "s3: { bucket: ours, prefix: manual, region: us-east-1 }", true)]
    [InlineData(Schedule, "s3: { bucket: theirs }", false)]
    [InlineData(Schedule, "s3: { bucket: ours, region: cn-north-1 }", false)]
    [InlineData(Schedule, "s3: { bucket: ours, endpoint: 'https://s3.example' }", false)]
    [InlineData(Team, "s3: { bucket: ours, prefix: /team/a, endpoint: 'https://S3.example/' }", true)]
    [InlineData(Team, "s3: { bucket: ours, prefix: teamwork, endpoint: 'https://s3.example' }", false)]
    [InlineData(Team, "s3: { bucket: ours, prefix: team, endpoint: 'http://s3.example' }", false)]
    [InlineData(Team, "persistentVolumeClaim: { claimName: backups }", true)]
    [InlineData(OneClaim, "persistentVolumeClaim: { claimName: backups, path: a/b }", true)]
    [InlineData(OneClaim, "persistentVolumeClaim: { claimName: backups }", false)]
    [InlineData(OneClaim, "persistentVolumeClaim: { claimName: other, path: a }", false)]
    public async Task The_cluster_decides_where_its_snapshots_go(string spec, string destination, bool isAllowed)
    {
        _harness.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec = Read<KvClusterSpec>(spec));

        await TakeAsync(destination);

        Assert.Equal(isAllowed ? "Verified" : "DestinationNotAllowed", SnapshotReport.ReasonOf(_harness.Only));
        Assert.Equal(isAllowed, _harness.Api.All<V1Job>().Count > 0);
    }

    [Theory]
    [InlineData("persistentVolumeClaim: { claimName: backups, path: 'team#1' }", "file:///snapshots/team%231/")]
    [InlineData("s3: { bucket: bucket, prefix: 'env=a b/50%?' }", "s3://bucket/env=a b/50%25%3F/default/")]
    [InlineData("s3: { bucket: bucket, prefix: $(AWS_ACCESS_KEY_ID) }", "s3://bucket/%24(AWS_ACCESS_KEY_ID)/default/")]
    public async Task A_path_is_escaped_once(string destination, string folder)
    {
        await TakeAsync(destination);

        Assert.Equal([folder + "demo/one.db"], _harness.Written);
    }

    [Theory]
    [InlineData("persistentVolumeClaim: { claimName: backups, path: '%2e%2e%2ftmp%2fgone' }")]
    [InlineData("s3: { bucket: bucket, prefix: team/../other }")]
    public async Task A_misleading_path_that_an_older_schema_admitted_is_refused(string destination)
    {
        await TakeAsync(destination);

        Assert.Contains("cannot contain '..'", _harness.Only.Status.Message, StringComparison.Ordinal);
        Assert.Empty(_harness.Written);
    }

    [Fact]
    public async Task An_object_that_was_written_with_an_unescaped_prefix_is_still_found()
    {
        const string Recorded = "s3://bucket/a%20b/default/demo/one.db";
        await TakeAsync("s3: { bucket: bucket, prefix: a%20b }");
        _harness.Api.Change<V1KvSnapshot>("one", snapshot => snapshot.Status.Location = Recorded);

        Assert.Equal(Recorded, SnapshotStorage.Of(_harness.Only).Url);
    }

    public void Dispose() => _harness.Dispose();

    private static T Read<T>(string yaml)
        where T : class => KubernetesJson.Deserialize<T>(YamlReader.Read(yaml)[0].ToJsonString());

    private Task TakeAsync(string destination)
    {
        _harness.AddClaim();
        _harness.AddSnapshot(Read<SnapshotDestination>(destination));
        return _harness.StepAsync();
    }
}
