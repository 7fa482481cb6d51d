using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Resources.MemberPods;
using Kv.Store;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Objects and volumes that a backup tool has restored or copied. <see cref="SimulatedMembers"/> fails a test
/// if a member starts from a copy with the original's identity.</summary>
[Quick]
public sealed class CopyTests : IDisposable
{
    private readonly Harness _world =
        new(tls: new TlsSpec { Client = new() { Users = ["app"] }, Peer = new() }, isCacheBehind: true);

    private SimulatedBackupTool Tool => new(_world);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Restored_objects_are_adopted_with_the_CA_and_the_cluster_ID(bool withStatus)
    {
        await _world.SettleAsync();
        string[] secrets = SecretContents();

        Tool.RestoreInPlace(withStatus);
        await _world.SettleAsync();

        Assert.Equal("c1", _world.Cluster!.Status.ClusterId);
        Assert.Equal(secrets, SecretContents());
        Assert.Equal(3, _world.Events.Count(line => line.StartsWith("Normal AdoptPod", StringComparison.Ordinal)));
        Assert.All(_world.Api.All<V1Secret>(), secret => Assert.True(secret.IsOwnedBy(_world.Cluster)));
        Assert.All(_world.Api.All<V1Service>(), service => Assert.True(service.IsOwnedBy(_world.Cluster)));
        Assert.DoesNotContain(_world.Reasons, each => each.Reason == "ForeignObject");
    }

    [Fact]
    public async Task A_cache_that_still_shows_the_former_cluster_leads_to_no_write()
    {
        using var world = new Harness(isCacheBehind: true);
        await world.SettleAsync();
        world.Cache.Relist();
        world.Cache.IsCut = true;
        new SimulatedBackupTool(world).RestoreInPlace();
        world.RestartOperator();
        int writes = world.Api.Journal.Count;

        await world.PassAsync();

        Assert.Equal(writes, world.Api.Journal.Count);
    }

    [Fact]
    public async Task A_restored_cluster_resumes_despite_the_bootstrap_that_formed_it_but_not_despite_another()
    {
        Disasters.AddSnapshot(_world);
        _world.Change(cluster => cluster.Spec.Bootstrap = Disasters.Begin("daily"));
        await _world.SettleAsync();
        Tool.RestoreInPlace();
        await _world.SettleAsync();

        Tool.RestoreInPlace();
        _world.Change(cluster => cluster.Spec.Bootstrap = Disasters.Begin("newer"));

        await UntilAskedAsync("spec.bootstrap names another source");
    }

    [Theory]
    [InlineData("claim=default/", "claim=original/")]
    [InlineData("data-demo-", "data-store-")]
    [InlineData("volume=", "volume=pv-1")]
    [InlineData("kubernetes=", "kubernetes=ab")]
    public async Task The_most_recent_copy_becomes_a_new_cluster_and_the_others_are_kept(string here, string there)
    {
        await _world.SettleAsync();
        await _world.DeleteAsync();
        Tool.CopyClaims(here, there);
        _world.Kubelet.LastEntries["demo-0"] = (Term: 2, Index: 90);
        _world.Kubelet.LastEntries["demo-1"] = (Term: 3, Index: 50);
        _world.Kubelet.LastEntries["demo-2"] = (Term: 3, Index: 40);

        _world.Apply(new KvClusterSpec());
        await _world.SettleAsync();

        Assert.Equal("c2", _world.Cluster!.Status.ClusterId);
        Assert.Equal(["demo-1", "demo-3", "demo-4"], Members());
        Assert.All(["demo-0", "demo-2"], old => Assert.Equal("true", _world.ClaimOf(old)!.GetLabel(Names.Retained)));
    }

    [Fact]
    public async Task A_copy_that_is_ahead_of_the_clock_gets_a_higher_revision_too()
    {
        const long Ahead = 100_000_000_000_000;
        _world.Members.Revision = Ahead;
        await _world.SettleAsync();
        await _world.DeleteAsync();
        Tool.CopyClaims("claim=default/", "claim=original/");

        _world.Apply(new KvClusterSpec());
        await _world.StepUntilAsync(() => Detaching().Any());

        Assert.Equal(Ahead + SnapshotSource.DefaultBump, SimulatedRestores.RevisionAfter(Detaching().Single(), Ahead));

        IEnumerable<V1Container> Detaching() => _world.Api.All<V1Pod>()
            .SelectMany(pod => pod.Spec.InitContainers ?? []).Where(container => container.Name == "detach");
    }

    [Theory]
    [Seeds(10)]
    public async Task A_copy_forms_one_new_cluster_whatever_calls_fail(int seed)
    {
        var random = new Random(seed);
        await _world.SettleAsync();
        Tool.RestoreCopy(withStatus: random.Next(2) == 0);
        _world.Kubelet.LastEntries["demo-2"] = (Term: 9, Index: 9);

        _world.CallFaultInjector.Strike = CallFaultStrategies.Storm(random, percent: random.Next(2, 12));
        await _world.StepUntilAsync(() => _world.Cluster!.Status.ClusterId == "c2", stepsMax: 6000);
        _world.CallFaultInjector.Strike = null;
        await _world.SettleAsync();

        Assert.Equal(["demo-2", "demo-3", "demo-4"], Members());
        Assert.Equal(5, _world.Api.All<V1PersistentVolumeClaim>().Count);
    }

    [Fact]
    public async Task A_copy_that_is_deleted_before_it_has_formed_still_forms_later()
    {
        await _world.SettleAsync();
        Tool.RestoreCopy();
        _world.Change(cluster => cluster.Spec.Storage.StorageClassName = "other");
        await _world.StepUntilAsync(() => _world.Cluster!.Status.Members is [_]);
        await _world.DeleteAsync();

        _world.Apply(new KvClusterSpec { Storage = { StorageClassName = "other" } });
        await _world.SettleAsync();

        Assert.Equal(["demo-0", "demo-3", "demo-4"], Members());
    }

    [Fact]
    public async Task A_minority_of_copies_waits_for_a_choice()
    {
        await _world.SettleAsync();
        Tool.RestoreCopy();
        _world.Api.Remove<V1PersistentVolumeClaim>("data-demo-0");
        _world.Members.Empty("demo-1");

        await UntilAskedAsync("Only 1 of 3 members' volumes");
        Assert.Contains("demo-1 is unusable: it is empty", _world.Cluster!.Status.Message, StringComparison.Ordinal);
        _world.Change(cluster => cluster.Spec.Storage.ResumeFrom = "Copy");
        await _world.SettleAsync();

        Assert.Equal("demo-2", Members()[0]);
    }

    [Fact]
    public async Task Clones_without_annotations_wait_for_a_choice()
    {
        await _world.SettleAsync();
        await _world.DeleteAsync();
        foreach (V1PersistentVolumeClaim claim in _world.Api.All<V1PersistentVolumeClaim>())
            Tool.RestoreClaim(claim, isCopy: true, clone => clone.Metadata.Labels = clone.Metadata.Annotations = null);

        _world.Apply(new KvClusterSpec());
        await UntilAskedAsync("set spec.storage.resumeFrom to Copy");
        _world.Change(cluster => cluster.Spec.Storage.ResumeFrom = "Copy");
        await _world.SettleAsync();

        Assert.Equal("c2", _world.Cluster!.Status.ClusterId);
        Assert.Equal(["demo-0", "demo-3", "demo-4"], Members());
    }

    [Fact]
    public async Task A_pod_through_which_Velero_fills_a_volume_is_left_running()
    {
        await _world.SettleAsync();
        V1Pod pod = KubernetesJson.Clone(_world.Api.All<V1Pod>()[0]);
        Tool.RestoreCopy();
        pod.Spec.InitContainers = [new V1Container { Name = "restore-wait" }];
        pod.Status = new V1PodStatus();
        _world.Api.Add(pod);
        _world.Kubelet.Frozen.Add(pod.Name());

        await UntilAskedAsync("the backup tool to restore the volume of demo-0");
        Assert.Null(Assert.Single(_world.Api.All<V1Pod>()).DeletionTimestamp());
        _world.Api.Change<V1Pod>(pod.Name(), filled => filled.Status.InitContainerStatuses =
            [new V1ContainerStatus { Name = "restore-wait", State = new() { Terminated = new() } }]);
        await _world.StepUntilAsync(() => _world.Api.All<V1Pod>()[0].DeletionTimestamp() is not null);
        _world.Kubelet.Frozen.Clear();

        await _world.SettleAsync();
    }

    [Fact]
    public async Task One_volume_that_is_put_back_from_a_backup_never_rejoins_and_is_kept()
    {
        await _world.SettleAsync();
        _world.Api.Remove<V1Pod>("demo-1");

        Tool.RestoreClaim(_world.ClaimOf("demo-1")!, isCopy: true, claim => claim.Spec.VolumeName = "from-snapshot");
        await _world.StepUntilAsync(() => !_world.Members.IsVoter("demo-1"));
        await _world.SettleAsync();

        Assert.Equal("c1", _world.Cluster!.Status.ClusterId);
        Assert.Equal("true", _world.ClaimOf("demo-1")!.GetLabel(Names.Retained));
    }

    [Fact]
    public async Task A_cluster_whose_volumes_are_all_put_back_from_a_backup_starts_from_them()
    {
        await _world.SettleAsync();

        Tool.CopyClaims("volume=", "volume=pv-1");
        await _world.StepUntilAsync(() => _world.Cluster!.Status.ClusterId == "c2");

        await _world.SettleAsync();
    }

    [Fact]
    public async Task A_lost_volume_does_not_keep_the_restored_ones_from_starting()
    {
        await _world.SettleAsync();
        foreach (V1Pod pod in _world.Api.All<V1Pod>())
            _world.Api.Remove<V1Pod>(pod.Name());
        _world.Kubelet.Frozen.Add("data-demo-0");
        _world.Api.Change<V1PersistentVolumeClaim>("data-demo-0", claim => claim.Status.Phase = "Lost");
        Tool.RestoreClaim(_world.ClaimOf("demo-1")!, isCopy: true, claim => claim.Spec.VolumeName = "new-1");
        Tool.RestoreClaim(_world.ClaimOf("demo-2")!, isCopy: true, claim => claim.Spec.VolumeName = "new-2");

        await _world.StepUntilAsync(() => _world.Cluster!.Status.ClusterId == "c2");
        await _world.SettleAsync();

        Assert.Equal(["demo-1", "demo-3", "demo-4"], Members());
    }

    [Fact]
    public async Task A_claim_from_Velero_is_a_copy_even_if_its_volume_has_the_old_name()
    {
        await _world.SettleAsync();
        await _world.DeleteAsync();
        foreach (V1PersistentVolumeClaim claim in _world.Api.All<V1PersistentVolumeClaim>())
            Tool.RestoreClaim(claim, isCopy: true, restored => restored.SetLabel("velero.io/restore-name", "nightly"));
        foreach (V1Secret secret in _world.Api.All<V1Secret>())
            _world.Api.Remove<V1Secret>(secret.Name()); // Their owners are gone.

        _world.Apply(new KvClusterSpec { Tls = new TlsSpec { Peer = new() } });
        await _world.SettleAsync();

        Assert.Equal("c2", _world.Cluster!.Status.ClusterId);
        Assert.Equal(3, _world.Events.Count(line => line.Contains(" InspectVolume ", StringComparison.Ordinal)));
        Assert.NotNull(_world.Cluster.Status.CopiedAt);
    }

    [Fact]
    public async Task A_requested_copy_starts_from_an_original_volume_if_that_is_more_recent()
    {
        await _world.SettleAsync();
        await _world.DeleteAsync();
        Tool.RestoreClaim(_world.ClaimOf("demo-0")!, isCopy: true, claim => claim.Spec.VolumeName = "from-snapshot");
        _world.Kubelet.LastEntries["demo-2"] = (Term: 3, Index: 40);

        _world.Apply(new KvClusterSpec { Storage = { ResumeFrom = "Copy" } });
        await _world.StepUntilAsync(() => _world.Cluster!.Status.Members is [_]);

        Assert.Equal("demo-2", _world.Cluster!.Status.Members![0].Name);
        Assert.All(["demo-0", "demo-1"], old => Assert.NotNull(_world.ClaimOf(old)!.GetAnnotation(Names.Fenced)));
    }

    [Fact]
    public async Task A_clone_under_another_name_is_not_deleted_with_the_original()
    {
        _world.Change(cluster => cluster.Spec.Storage.Retention.WhenDeleted = VolumeRetention.Delete);
        await _world.SettleAsync();
        V1PersistentVolumeClaim clone = KubernetesJson.Clone(_world.ClaimOf("demo-0")!);
        (clone.Metadata.Name, clone.Metadata.Uid) = ("data-drill-0", null);
        _world.Api.Add(clone);

        await _world.DeleteAsync();

        Assert.Equal("data-drill-0", Assert.Single(_world.Api.All<V1PersistentVolumeClaim>()).Name());
    }

    [Theory]
    [InlineData(false, "c1")]
    [InlineData(true, "c2")]
    public async Task Claims_without_a_home_are_judged_by_the_addresses_in_their_data(bool isCopy, string id)
    {
        await DeleteAndForgetHomeAsync(isCopy);

        _world.Apply(new KvClusterSpec { Tls = new TlsSpec { Peer = new() } });
        await _world.SettleAsync();

        Assert.Equal(id, _world.Cluster!.Status.ClusterId);
    }

    [Fact]
    public async Task An_image_that_cannot_inspect_resumes_claims_without_a_home_on_request()
    {
        await DeleteAndForgetHomeAsync(isCopy: false);
        _world.Kubelet.CanInspect = false;

        _world.Apply(new KvClusterSpec { Tls = new TlsSpec { Peer = new() } });
        await UntilAskedAsync("set spec.storage.resumeFrom to \"c1\"");
        _world.Change(cluster => cluster.Spec.Storage.ResumeFrom = "c1");

        await _world.SettleAsync();
    }

    [Fact]
    public async Task Claims_whose_cluster_ID_proves_their_address_need_no_inspection()
    {
        await DeleteAndForgetHomeAsync(isCopy: false);
        ulong first = MemberIds.OfMember(["http://demo-0.demo-peers.default.svc.cluster.local:2380"], "u-1");
        string id = MemberIds.ToText(MemberIds.OfCluster([first]));
        ChangeClaims(claim => claim.SetAnnotation(Names.InitializedFor, id));

        _world.Apply(new KvClusterSpec());
        await _world.StepUntilAsync(() => _world.Cluster!.Status.ClusterId == id);

        Assert.DoesNotContain(_world.Events, line => line.Contains("InspectVolume", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Existing_claims_are_protected_from_Argo_CD_even_in_a_pause_and_no_pod_restarts()
    {
        const string SyncOptions = "argocd.argoproj.io/sync-options";
        await _world.SettleAsync();
        string[] pods = [.. _world.Api.All<V1Pod>().Select(pod => pod.Uid())];
        _world.Change(cluster => cluster.Spec.Paused = true);
        ChangeClaims(claim =>
        {
            claim.SetAnnotation(SyncOptions, "Validate=false");
            claim.SetAnnotation("argocd.argoproj.io/compare-options", null);
            claim.SetAnnotation(Names.Home, null);
        });

        await _world.StepAsync();

        Assert.All(_world.Api.All<V1PersistentVolumeClaim>(), claim =>
        {
            Assert.Equal("Validate=false,Prune=false,Delete=false", claim.GetAnnotation(SyncOptions));
            Assert.Equal("IgnoreExtraneous", claim.GetAnnotation("argocd.argoproj.io/compare-options"));
            Assert.Equal($"default/{claim.Name()}", ClaimHome.Read(claim)?.Claim);
        });
        _world.Change(cluster => cluster.Spec.Paused = false);
        await _world.SettleAsync();
        Assert.Equal(pods, _world.Api.All<V1Pod>().Select(pod => pod.Uid()));
    }

    public void Dispose() => _world.Dispose();

    private async Task DeleteAndForgetHomeAsync(bool isCopy)
    {
        await _world.SettleAsync();
        await _world.DeleteAsync();
        foreach (V1PersistentVolumeClaim claim in _world.Api.All<V1PersistentVolumeClaim>())
            Tool.RestoreClaim(claim, isCopy, restored => restored.SetAnnotation(Names.Home, null));
        foreach (V1Secret orphan in _world.Api.All<V1Secret>())
            _world.Api.Remove<V1Secret>(orphan.Name());
    }

    private void ChangeClaims(Action<V1PersistentVolumeClaim> change)
    {
        foreach (V1PersistentVolumeClaim claim in _world.Api.All<V1PersistentVolumeClaim>())
            _world.Api.Change(claim.Name(), change);
    }

    private async Task UntilAskedAsync(string expected)
    {
        await _world.RunAsync(minutes: 3);
        Assert.Contains(expected, _world.Cluster!.Status.Message, StringComparison.Ordinal);
        Assert.Null(_world.Cluster.Status.ClusterId);
    }

    private string[] Members() => [.. _world.Members.Members.Select(SimulatedMembers.HostOf)];

    private string[] SecretContents() =>
        [.. _world.Api.All<V1Secret>().Select(secret => KubernetesJson.Serialize(secret.Data))];
}
