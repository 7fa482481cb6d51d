using System.Text;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.Admission;

/// <summary>Tests conflicting objects and specs that pass validation but cannot be met. The status must report the
/// problem within 30 seconds, other owners' objects must stay untouched, and the cluster must recover once the cause is
/// fixed.</summary>
[Collection(UntimedScenarioCollection.Name)]
[OutsideGate("ReasonTests and SpecCorrectionTests simulate problems and their correction.")]
public sealed class TroubleTests(ScenarioFixture site)
{
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task A_missing_storage_class_is_reported_and_can_be_created_later()
    {
        Assert.SkipWhen(ScenarioFixture.IsForeign, "Its provisioner is the sandbox's.");
        await using ScenarioCluster cluster = await CreateAsync(spec => spec.Storage.StorageClassName = "gone-fast");

        await UntilDegradedAsync(cluster, "PodUnschedulable", "there is no storage class gone-fast");
        await site.Client.CreateAsync(new V1StorageClass
        {
            Metadata = new V1ObjectMeta { Name = "gone-fast" },
            Provisioner = "kvoperator.io/sandbox-directory",
            VolumeBindingMode = "WaitForFirstConsumer",
        });

        await cluster.UntilReadyAsync();
    }

    [Fact]
    public async Task Unschedulable_resource_requests_are_reported_and_can_be_lowered()
    {
        await using ScenarioCluster cluster = await CreateAsync(spec => spec.Resources = new V1ResourceRequirements
        {
            Requests = new Dictionary<string, ResourceQuantity> { ["cpu"] = "1000", ["memory"] = "64Mi" },
        });

        await UntilDegradedAsync(cluster, "PodUnschedulable", "Insufficient cpu");
        await cluster.ChangeAsync("""{"resources":{"requests":{"cpu":"100m"}}}""");

        await cluster.UntilReadyAsync();
    }

    [Fact]
    public async Task An_unmatched_node_selector_is_reported_and_can_be_removed()
    {
        await using ScenarioCluster cluster = await CreateAsync(spec => spec.Scheduling = new SchedulingSpec
        {
            NodeSelector = new Dictionary<string, string> { ["disk"] = "of-gold" },
        });

        await UntilDegradedAsync(cluster, "PodUnschedulable", "node(s) didn't match Pod's node affinity/selector");
        await cluster.ChangeAsync("""{"scheduling":{"nodeSelector":null}}""");

        await cluster.UntilReadyAsync();
    }

    [Fact]
    public async Task A_missing_image_is_reported_and_can_be_corrected()
    {
        await using ScenarioCluster cluster = await CreateAsync(spec => spec.Image = "kv-nod:3.7.1");

        await UntilDegradedAsync(cluster, "PodImageMissing", "kv-nod:3.7.1");
        await cluster.ChangeAsync("""{"image":null}""");

        await cluster.UntilReadyAsync();
    }

    [Fact]
    public async Task An_object_rejected_by_the_API_server_marks_the_spec_invalid()
    {
        await using ScenarioCluster cluster = await CreateAsync(spec => spec.PodMetadata = new PodMetadataSpec
        {
            Labels = new Dictionary<string, string> { ["team"] = "not a label" },
        });

        V1KvCluster reported = await cluster.UntilAsync(
            "be told invalid", current => Is(current, "SpecValid", "False", "InvalidSpec"), Soon);
        Assert.Contains("not a label", reported.Status.Message, StringComparison.Ordinal);
        Assert.Equal("Invalid", reported.Status.Phase);
        await cluster.ChangeAsync("""{"podMetadata":{"labels":{"team":"a-label"}}}""");

        V1KvCluster ready = await cluster.UntilReadyAsync();
        Assert.True(Is(ready, "SpecValid", "True", "Valid"));
    }

    [Fact]
    public async Task Conflicting_foreign_objects_are_reported_and_left_unchanged()
    {
        await using ScenarioCluster cluster = await CreateAsync(spec => spec.Tls = new TlsSpec
        {
            Client = new ClientTlsSpec(),
        }, isPaused: true);
        k8s.IKubernetesObject<V1ObjectMeta>[] theirs =
        [
            await site.Client.CreateAsync(new V1Secret { Metadata = Named($"{cluster.Name}-ca") }),
            await site.Client.CreateAsync(new V1Service
            {
                Metadata = Named(cluster.Name),
                Spec = new V1ServiceSpec { Ports = [new V1ServicePort { Name = "web", Port = 80 }] },
            }),
            await site.Client.CreateAsync(new V1PersistentVolumeClaim
            {
                Metadata = Named($"data-{cluster.Name}-0"),
                Spec = new V1PersistentVolumeClaimSpec
                {
                    AccessModes = ["ReadWriteOnce"],
                    Resources = new V1VolumeResourceRequirements
                    {
                        Requests = new Dictionary<string, ResourceQuantity> { ["storage"] = "1Mi" },
                    },
                },
            }),
            await site.Client.CreateAsync(new V1Pod
            {
                Metadata = Named($"{cluster.Name}-0"),
                Spec = new V1PodSpec
                {
                    TerminationGracePeriodSeconds = 0,
                    Containers =
                    [
                        new V1Container { Name = "other", Image = "no-such-image", Command = ["sleep", "1000"] },
                    ],
                },
            }),
        ];
        await cluster.ChangeAsync("""{"paused":false}""");

        await ToldThenGoneAsync<V1Secret>(cluster, theirs[0], $"The Secret {cluster.Name}-ca already exists");
        await ToldThenGoneAsync<V1Service>(cluster, theirs[1], $"The Service {cluster.Name} already exists");
        await ToldThenGoneAsync<V1PersistentVolumeClaim>(
            cluster, theirs[2], $"The PersistentVolumeClaim for {cluster.Name}-0 already exists");
        await ToldThenGoneAsync<V1Pod>(cluster, theirs[3], $"The Pod {cluster.Name}-0 already exists");
        await cluster.UntilAsync("be ready", current => ScenarioCluster.IsTrue(current, "Ready"));
    }

    [Fact]
    public async Task An_incomplete_user_Secret_is_reported_and_does_not_block_deletion()
    {
        string secret = site.NextName("theirs");
        ScenarioCluster cluster = await CreateAsync(spec => spec.Tls = new TlsSpec
        {
            Client = new ClientTlsSpec { Issuer = CertificateIssuer.Secret, SecretName = secret },
        });
        await using (cluster)
        {
            await UntilDegradedAsync(cluster, "ForeignObject", $"The Secret {secret} does not exist");
            await site.Client.CreateAsync(new V1Secret
            {
                Metadata = Named(secret),
                Data = new Dictionary<string, byte[]> { ["tls.crt"] = Encoding.UTF8.GetBytes("x") },
            });
            await UntilDegradedAsync(cluster, "ForeignObject", $"The Secret {secret} is missing tls.key and ca.crt");
        }

        using var limit = new CancellationTokenSource(Soon);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        while (await site.Client.GetAsync<V1KvCluster>(cluster.Name, site.Space, limit.Token) is not null)
            await timer.WaitForNextTickAsync(limit.Token);
    }

    private Task<ScenarioCluster> CreateAsync(Action<KvClusterSpec> change, bool isPaused = false) =>
        ScenarioCluster.CreateAsync(site, "trouble", spec =>
        {
            spec.Replicas = 1;
            spec.Paused = isPaused ? true : null;
            change(spec);
        });

    private V1ObjectMeta Named(string name) => new() { Name = name, NamespaceProperty = site.Space };

    private static Task<V1KvCluster> UntilDegradedAsync(ScenarioCluster cluster, string reason, string text) =>
        cluster.UntilAsync(
            $"say {reason}: {text}",
            current => current.Status.Conditions?.Any(each =>
                each is { Type: "Degraded", Status: "True" } && each.Reason == reason
                && each.Message?.Contains(text, StringComparison.Ordinal) == true) == true,
            Soon);

    private async Task ToldThenGoneAsync<TEntity>(
        ScenarioCluster cluster, k8s.IKubernetesObject<V1ObjectMeta> theirs, string text)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        await UntilDegradedAsync(cluster, "ForeignObject", text);
        TEntity existing = (await site.Client.GetAsync<TEntity>(theirs.Name(), site.Space))!;
        Assert.Equal(theirs.Uid(), existing.Uid());
        Assert.Null(existing.DeletionTimestamp());
        Assert.Null(existing.GetAnnotation(Names.ClusterUid));
        Assert.Empty(existing.OwnerReferences() ?? []);
        await site.Client.DeleteAsync<TEntity>(theirs.Name(), site.Space);
    }

    private static bool Is(V1KvCluster cluster, string type, string status, string reason) =>
        cluster.Status.Conditions?.Any(
            each => each.Type == type && each.Status == status && each.Reason == reason) == true;
}
