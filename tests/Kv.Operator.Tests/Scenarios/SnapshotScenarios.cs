using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>Snapshots are taken while clients write and read.</summary>
[OutsideGate("RecoveryScenarios takes a snapshot, and SnapshotReconcilerTests simulates the rest.")]
public sealed class SnapshotScenarios(ScenarioFixture site, ITestOutputHelper output)
    : IClassFixture<ScenarioFixture>, IAsyncDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(90);
    private static readonly ByteString Key = ByteString.CopyFromUtf8("kept in S3");
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(100);

    [Theory]
    [Seeds(1)]
    [Kubernetes(KubernetesAttribute.Real)]
    public async Task A_snapshot_to_a_claim_under_load_is_verified_and_real_tools_accept_it(int seed)
    {
        Assert.SkipWhen(ScenarioFixture.IsOutOfReach, "The volumes of this Kubernetes are out of reach.");
        ScenarioCluster cluster = await site.SharedClusterAsync();
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed);
        await load.MoreAsync(100, WaitTimeout);
        string claim = await site.NewClaimAsync("backups");
        await CreateAsync("to-claim", cluster.Name, new SnapshotDestination
        {
            PersistentVolumeClaim = new ClaimDestination { ClaimName = claim, Path = "team#1 at 100%" },
        });

        V1KvSnapshot done = await site.UntilOverAsync("to-claim");
        output.WriteLine(KubernetesJson.Serialize(done.Status));

        string file = Path.Combine(await site.VolumeOfAsync(claim), done.Status.Location!);
        await ExpectGoodAsync(done, file);
        Assert.Equal($"team#1 at 100%/{cluster.Name}/to-claim.db", done.Status.Location);
        Assert.Equal([file, file + ".label"], Directory.EnumerateFiles(Path.GetDirectoryName(file)!).Order());
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, new FileInfo(file).UnixFileMode);
        output.WriteLine(await load.MustHoldAsync());

        await DeleteSnapshotAsync("to-claim", () => File.Exists(file));
    }

    /// <summary>Restores by KvSnapshot name, and by S3 location for the case that the object was lost in a disaster.
    /// </summary>
    [Fact]
    [Kubernetes(KubernetesAttribute.Real)]
    public async Task An_S3_snapshot_bootstraps_clusters_by_name_and_by_location()
    {
        Assert.SkipWhen(ScenarioFixture.IsOutOfReach, "The store is out of reach for this Kubernetes.");
        string host = RealCluster.Gateway ?? "127.0.0.1";
        var authority = IssuedCertificate.MakeAuthority("private CA", DateTimeOffset.UtcNow, TimeSpan.FromDays(2));
        IssuedCertificate server = authority.Issue("s3", [host], DateTimeOffset.UtcNow, TimeSpan.FromDays(1), [1]);
        using S3rver store = await S3rver.StartAsync(refusals: 1, host, (server.Certificate, server.Key));
        S3Destination place = await PlaceAsync(store, authority);
        ScenarioCluster cluster = await site.SharedClusterAsync();
        await cluster.AskAsync(
            invoker => new KV.KVClient(invoker).PutAsync(new PutRequest { Key = Key, Value = Key }), WaitTimeout);

        await CreateAsync("to-s3", cluster.Name, new SnapshotDestination { S3 = place });
        await UntilRefusedAsync("to-s3", "Add it to spec.allowedSnapshotDestinations.");
        await cluster.ChangeAsync(
            $$"""{ "allowedSnapshotDestinations": [{ "s3": {{KubernetesJson.Serialize(place)}} }] }""");
        V1KvSnapshot done = await site.UntilOverAsync("to-s3");
        Assert.True(SnapshotReport.IsGood(done), $"{KubernetesJson.Serialize(done.Status)}\n{site.Log}");
        Assert.Equal("it refuses", await store.ReadLineAsync());
        Assert.Equal($"s3://{S3rver.Bucket}/team%231/{site.Space}/{cluster.Name}/to-s3.db", done.Status.Location);

        await using ScenarioCluster byName = await BeginAsync(new SnapshotSource { Name = "to-s3" });
        await using ScenarioCluster byPlace = await BeginAsync(new SnapshotSource
        {
            Location = new SnapshotLocation { S3 = LocationOf(done, place) },
        });
        foreach (ScenarioCluster successor in new[] { byName, byPlace })
        {
            await successor.UntilReadyAsync();
            RangeResponse response = await successor.AskAsync(
                invoker => new KV.KVClient(invoker).RangeAsync(new RangeRequest { Key = Key }), WaitTimeout);
            Assert.Equal(Key, Assert.Single(response.Kvs).Value);
        }

        Assert.Single(store.Objects);
        await DeleteSnapshotAsync("to-s3", () => store.Objects.Any());
    }

    [Fact]
    public async Task A_snapshot_to_the_volume_of_a_member_is_refused()
    {
        ScenarioCluster cluster = await site.SharedClusterAsync();
        string member = cluster.Pods[0].Name();

        await CreateAsync(
            "to-member", cluster.Name, new() { PersistentVolumeClaim = new() { ClaimName = $"data-{member}" } });

        await UntilRefusedAsync("to-member", $"is the data volume of the member {member}");
    }

    public ValueTask DisposeAsync() => site.ReportIfFailedAsync();

    private async Task<S3Destination> PlaceAsync(S3rver store, IssuedCertificate authority)
    {
        string secret = site.NextName("store");
        await site.Client.CreateAsync(new V1Secret
        {
            Metadata = new V1ObjectMeta { Name = secret, NamespaceProperty = site.Space },
            Data = new Dictionary<string, byte[]>
            {
                ["accessKeyId"] = Encoding.UTF8.GetBytes(S3rver.Id),
                ["secretAccessKey"] = Encoding.UTF8.GetBytes(S3rver.Secret),
                ["sessionToken"] = "temporary"u8.ToArray(),
                ["ca.crt"] = Encoding.UTF8.GetBytes(authority.Certificate),
            },
        });
        return new S3Destination
        {
            Bucket = S3rver.Bucket,
            Prefix = "team#1",
            Endpoint = $"https://{store.Address}",
            CredentialsSecret = secret,
        };
    }

    private static S3Location LocationOf(V1KvSnapshot done, S3Destination place) => new()
    {
        Bucket = place.Bucket,
        Key = Uri.UnescapeDataString(done.Status.Location![$"s3://{place.Bucket}/".Length..]),
        Endpoint = place.Endpoint,
        CredentialsSecret = place.CredentialsSecret,
    };

    private Task<ScenarioCluster> BeginAsync(SnapshotSource source) =>
        ScenarioCluster.CreateAsync(site, "heir", spec =>
        {
            spec.Replicas = 1;
            spec.Bootstrap = new BootstrapSpec { FromSnapshot = source };
        });

    private async Task ExpectGoodAsync(V1KvSnapshot done, string file)
    {
        Assert.Equal((SnapshotReport.Done, true), (done.Status.Phase, done.Status.Verified));
        Assert.Equal(new FileInfo(file).Length, done.Status.Size);
        string status = await EtcdUtl.RunAsync("snapshot", "status", file, "-w", "json");
        output.WriteLine(status);
        Assert.Contains($"\"revision\":{done.Status.Revision},", status, StringComparison.Ordinal);
    }

    private Task<V1KvSnapshot> CreateAsync(string name, string cluster, SnapshotDestination destination) =>
        site.Client.CreateAsync(new V1KvSnapshot
        {
            Metadata = new V1ObjectMeta { Name = name, NamespaceProperty = site.Space },
            Spec = new KvSnapshotSpec
            {
                Cluster = cluster,
                Destination = destination,
                DeletionPolicy = SnapshotDeletion.Delete,
            },
        });

    private async Task UntilRefusedAsync(string name, string cause)
    {
        await site.Kubectl.RunAsync(
            "wait", "-n", site.Space, $"kvsnapshot/{name}", "--timeout=60s",
            "--for=jsonpath={.status.conditions[0].reason}=DestinationNotAllowed");
        V1KvSnapshot? refused = await site.Client.GetAsync<V1KvSnapshot>(name, site.Space);
        Assert.Contains(cause, refused!.Status.Message, StringComparison.Ordinal);
        Assert.Null(await site.Client.GetAsync<V1Job>(SnapshotNames.TakeJobOf(refused), site.Space));
    }

    private async Task DeleteSnapshotAsync(string name, Func<bool> hasFile)
    {
        await site.Client.DeleteAsync<V1KvSnapshot>(name, site.Space);
        long start = TimeProvider.System.GetTimestamp();
        using var timer = new PeriodicTimer(Look);
        while (hasFile() || await site.Client.GetAsync<V1KvSnapshot>(name, site.Space) is not null)
        {
            Assert.True(
                TimeProvider.System.GetElapsedTime(start) < WaitTimeout,
                $"{name} or its file is still there.\n{site.Log}");
            await timer.WaitForNextTickAsync();
        }
    }
}
