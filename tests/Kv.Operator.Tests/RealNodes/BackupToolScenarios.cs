using Etcdserverpb;
using Google.Protobuf;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Tests.Backups;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Backups of a cluster whose objects are lost, restored or applied again.</summary>
public abstract class BackupToolScenario : RealNodeTest
{
    private protected static readonly ByteString Key = ByteString.CopyFromUtf8("kept");

    private protected static V1Condition? ConditionOf(V1KvCluster cluster, string type) =>
        cluster.Status.Conditions?.FirstOrDefault(each => each.Type == type);

    private protected async Task<SnapshotDestination> NewClaimAsync() =>
        new() { PersistentVolumeClaim = new() { ClaimName = await Site.NewClaimAsync("backups") } };

    private protected static Task<S3rver> StartS3Async() => S3rver.StartAsync(host: RealCluster.Gateway ?? "127.0.0.1");

    private protected async Task<SnapshotDestination> NewBucketAsync(S3rver store)
    {
        await KubectlAsync(
            "create", "secret", "generic", "s3", $"--from-literal=accessKeyId={S3rver.Id}",
            $"--from-literal=secretAccessKey={S3rver.Secret}");
        return new()
        {
            S3 = new() { Bucket = S3rver.Bucket, Endpoint = $"http://{store.Address}", CredentialsSecret = "s3" },
        };
    }

    /// <summary>Creates a cluster that takes one scheduled snapshot at once.</summary>
    private protected Task<ScenarioCluster> CreateScheduledAsync(
        SnapshotDestination to, VolumeRetention whenDeleted, string? resumeFrom = null) =>
        ScenarioCluster.CreateNamedAsync(Site, "store", spec =>
        {
            spec.Storage.ResumeFrom = resumeFrom;
            (spec.Replicas, spec.Storage.Retention.WhenDeleted) = (1, whenDeleted);
            spec.Snapshots = new() { Schedule = "0 0 29 2 *", Immediate = true, Destination = to };
        });

    /// <summary>Waits for the scheduled snapshot of this KvCluster object.</summary>
    private protected async Task<V1KvSnapshot> UntilScheduledAsync(ScenarioCluster cluster)
    {
        string uid = (await cluster.GetAsync()).Uid();
        V1KvSnapshot? snapshot = null;
        await UntilAsync("a scheduled snapshot", async () =>
            (snapshot = (await Site.Client.ListAsync<V1KvSnapshot>(Site.Space))
                .FirstOrDefault(each => each.GetAnnotation(Names.ClusterUid) == uid)) is not null &&
            await IsDoneAsync(snapshot.Name()));
        return await Site.UntilOverAsync(snapshot!.Name());
    }

    private protected async Task<V1KvSnapshot> TakeAsync(ScenarioCluster cluster, string name, SnapshotDestination to)
    {
        await Site.Client.CreateAsync(new V1KvSnapshot
        {
            Metadata = new V1ObjectMeta { Name = name, NamespaceProperty = Site.Space },
            Spec = new KvSnapshotSpec { Cluster = cluster.Name, Destination = to },
        });
        await UntilAsync($"the snapshot {name}", () => IsDoneAsync(name));
        return await Site.UntilOverAsync(name);
    }

    private protected Task UntilNoneAsync<TEntity>(string selector)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta> => UntilAsync(
        $"the deletion of {selector}",
        async () => await Site.Client.ListAsync<TEntity>(Site.Space, selector) is []);

    private protected static Task<PutResponse> PutAsync(ScenarioCluster cluster) => cluster.AskAsync(
        member => new KV.KVClient(member).PutAsync(new PutRequest { Key = Key, Value = Key }),
        ScenarioCluster.WaitTimeout);

    private protected static async Task MustServeKeyAsync(ScenarioCluster cluster)
    {
        await cluster.UntilReadyAsync();
        RangeResponse read = await cluster.AskAsync(
            member => new KV.KVClient(member).RangeAsync(new RangeRequest { Key = Key }), ScenarioCluster.WaitTimeout);
        Assert.Equal(Key, Assert.Single(read.Kvs).Value);
    }
}

public sealed class RestoredSnapshotScenarios : BackupToolScenario
{
    [Fact]
    [OutsideGate("RestoredSnapshotTests simulates this.")]
    public async Task Restored_snapshots_are_ready_can_be_restored_from_and_expire()
    {
        SnapshotDestination to = await NewClaimAsync();
        V1KvSnapshot scheduled, manual;
        await using (ScenarioCluster first = await CreateScheduledAsync(to, VolumeRetention.Retain))
        {
            scheduled = await UntilScheduledAsync(first);
            await PutAsync(first);
            await TakeAsync(first, "manual", to);
            await Site.Operator.KillAsync(); // A backup tool restores the objects before the operator runs.
            manual = await Site.UntilOverAsync("manual");
            await KubectlAsync("delete", "kvsnapshots", "--all");
        }

        await UntilNoneAsync<V1Pod>($"{Names.Cluster}=store");
        await UntilNoneAsync<V1Service>($"{Names.Cluster}=store");
        await using ScenarioCluster second = await CreateScheduledAsync(to, VolumeRetention.Delete);
        await Site.Client.CreateAsync(SnapshotCopies.CopyOf(manual));
        await Site.Client.CreateAsync(SnapshotCopies.CopyOf(scheduled, hasRecord: false));
        await using ScenarioCluster successor =
            await CreateAsync(1, spec => spec.Bootstrap = new() { FromSnapshot = new() { Name = "manual" } });
        Site.Operator.Start();

        foreach (V1KvSnapshot before in new[] { manual, scheduled })
        {
            V1KvSnapshot after = await Site.UntilOverAsync(before.Name());
            Assert.Equal(SnapshotCopies.FactsOf(before), SnapshotCopies.FactsOf(after));
        }

        await MustServeKeyAsync(successor);
        await UntilScheduledAsync(second);

        string volume = await Site.VolumeOfAsync(to.PersistentVolumeClaim!.ClaimName);
        Assert.True(File.Exists(Path.Combine(volume, scheduled.Status.Location!)));
        await second.ChangeAsync("""{ "snapshots": { "retention": { "keepLast": 1 } } }""");
        await UntilAsync(
            "the restored snapshot to expire",
            () => Task.FromResult(!File.Exists(Path.Combine(volume, scheduled.Status.Location!))));
        Assert.True(File.Exists(Path.Combine(volume, manual.Status.Location!)));
    }
}

public sealed class EmptyClusterScenarios : BackupToolScenario
{
    [Fact]
    public async Task An_empty_cluster_reports_the_files_of_its_predecessor_and_does_not_hide_them()
    {
        using S3rver store = await StartS3Async();
        SnapshotDestination to = await NewBucketAsync(store);
        V1KvSnapshot real;
        await using (ScenarioCluster first = await CreateScheduledAsync(to, VolumeRetention.Delete))
        {
            real = await UntilScheduledAsync(first);
            Assert.Equal("NoneFound", ConditionOf(await first.GetAsync(), "ForeignBackups")?.Reason);
            await KubectlAsync(
                "patch", "kvs", real.Name(), "--type=merge", """-p={"spec":{"deletionPolicy":"Retain"}}""");
            await KubectlAsync("delete", "kvs", real.Name());
        }

        await UntilNoneAsync<V1PersistentVolumeClaim>($"{Names.Cluster}=store");
        await UntilAsync(
            "the next second, because creation times are rounded down",
            () => Task.FromResult(DateTime.UtcNow > real.Status.CompletedAt!.Value.AddSeconds(2)));
        await using ScenarioCluster second = await CreateScheduledAsync(to, VolumeRetention.Delete, "None");
        V1KvSnapshot empty = await UntilScheduledAsync(second);

        V1KvCluster cluster = await second.GetAsync();
        Assert.Contains(
            $"newest of 1 is {real.Status.Location},",
            ConditionOf(cluster, "ForeignBackups")?.Message,
            StringComparison.Ordinal);
        Assert.Equal(SnapshotStorage.SeparateLocationOf(empty, cluster.Status.ClusterId!), empty.Status.Location);
        Assert.Equal(2, store.Objects.Count());
        await UntilAsync("the event", async () =>
            (await KubectlAsync("get", "events")).Contains("ForeignBackups", StringComparison.Ordinal));
    }
}

public sealed class BucketInUseScenarios : BackupToolScenario
{
    [Fact]
    public async Task A_script_keeps_the_bucket_that_its_earlier_snapshots_use()
    {
        using S3rver store = await StartS3Async();
        SnapshotDestination to = await NewBucketAsync(store);
        await using ScenarioCluster cluster = await CreateAsync(1, spec => spec.AllowedSnapshotDestinations = [to]);
        await TakeAsync(cluster, "monday", to);

        await cluster.ChangeAsync("""{ "allowedSnapshotDestinations": null }""");
        await TakeAsync(cluster, "tuesday", to);

        Assert.Equal(2, store.Objects.Count());
    }
}

public sealed class SecondDestinationScenarios : BackupToolScenario
{
    [Fact]
    public async Task A_compressed_snapshot_is_restored_from_its_copy_after_the_bucket_is_gone()
    {
        SnapshotDestination second = await NewClaimAsync();
        using (S3rver store = await StartS3Async())
        {
            SnapshotDestination first = await NewBucketAsync(store);
            first.Compression = SnapshotCompression.Zstd;
            await using ScenarioCluster cluster =
                await ScenarioCluster.CreateNamedAsync(Site, "lost", spec => spec.Replicas = 1);
            await PutAsync(cluster);
            var schedule = new SnapshotScheduleSpec
            {
                Schedule = "0 0 29 2 *",
                Immediate = true,
                Destination = first,
                CopyTo = second,
            };

            await cluster.ChangeAsync($$"""{ "snapshots": {{KubernetesJson.Serialize(schedule)}} }""");

            await cluster.UntilAsync("have a copy", current =>
                ConditionOf(current, "CopyReady")?.Status == "True" &&
                ConditionOf(current, "DestinationReady")?.Status == "True" &&
                ConditionOf(current, "CopyDestinationReady")?.Status == "True");
        }

        var newest = new NewestSnapshot { Cluster = "lost", Destination = second };
        await using ScenarioCluster successor =
            await CreateAsync(1, spec => spec.Bootstrap = new() { FromSnapshot = new() { Newest = newest } });
        await MustServeKeyAsync(successor);
    }
}
