using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Two worlds with an operator each, a client that writes to the source, and a person's steps.</summary>
internal sealed class SitePair : IDisposable
{
    private int _asked;

    private SitePair(int replicas, bool isCacheBehind)
    {
        (Source, Standby) = (new Harness(replicas, null, isCacheBehind), new Harness(replicas, null, isCacheBehind));
        Standby.Members.NextId = 0x1a0;
        Standby.Change(cluster => cluster.Spec.Standby = new StandbySpec { Destination = SnapshotHarness.ToS3() });
        (Source.Site, Standby.Site) = (new SimulatedSite(Source, Standby), new SimulatedSite(Standby, Source));
        foreach (Harness world in Both)
        {
            world.Archive = new SimulatedArchive(world);
            world.Change(cluster => cluster.Spec.Archive!.VerifyEvery = "never");
        }
    }

    public Harness Source { get; private set; }

    public Harness Standby { get; private set; }

    public Harness[] Both => [Source, Standby];

    public V1KvRestore Restore => Standby.Restores[$"move-{_asked}"];

    public bool IsSealed => Source.Members.SealIds.Count > 0;

    public bool IsPromoted => Standby.Cluster!.Status is { ClusterId: not null, Recovery: null };

    public string Story => $"SOURCE {Source.Tell()}\nSTANDBY {Standby.Tell()}";

    public static async Task<SitePair> StartAsync(
        int replicas = 1, bool isCacheBehind = false, Action<SitePair>? prepare = null)
    {
        var pair = new SitePair(replicas, isCacheBehind);
        prepare?.Invoke(pair);
        await pair.UntilReadyAsync();
        return pair;
    }

    public static string MessageOf(Harness world, string type) =>
        world.Cluster!.Status.Conditions?.FirstOrDefault(each => each.Type == type)?.Message ?? "";

    public static string? ReasonOf(Harness world, string type) =>
        world.Cluster!.Status.Conditions?.FirstOrDefault(each => each.Type == type)?.Reason;

    public Task UntilReadyAsync() => UntilAsync(() => Source.IsInDesiredState() &&
        ReasonOf(Source, "ArchiveReady") == "Archiving" &&
        ReasonOf(Standby, "Promotable") == "Prepared");

    public async Task StepAsync(int count = 1)
    {
        for (; count > 0; count--)
        {
            Source.Members.Write();
            await Source.StepAsync();
            await Standby.StepAsync();
        }
    }

    public async Task UntilAsync(Func<bool> isSo)
    {
        for (int step = 0; !isSo(); step++)
        {
            if (step == 400)
                Assert.Fail(Story);
            await StepAsync();
        }
    }

    public void Ask(PromotionMode mode) =>
        Standby.Restores.Ask($"move-{++_asked}", new RestoreOrigin { Standby = new StandbyOrigin { Mode = mode } });

    public async Task AskAsync(PromotionMode mode, bool confirms = true)
    {
        Ask(mode);
        await UntilAsync(() => Restore.Status.Phase >= RestorePhase.AwaitingConfirmation);
        if (confirms && Restore.Status.Plan is not null)
            Standby.Restores.Confirm(Restore.Name());
    }

    public void Annotate(string name, string? value) => Source.Change(cluster => cluster.SetAnnotation(name, value));

    public void Seal() => Annotate(Names.Seal, Restore.Status.Plan!.SealRequest);

    public void CallOff() => Standby.Api.Change<V1KvRestore>(Restore.Name(), restore => restore.Spec.CallOff = true);

    public async Task<SitePair> SwitchAsync()
    {
        await AskAsync(PromotionMode.Switchover);
        Seal();
        await UntilAsync(() => Standby.IsInDesiredState() && ReasonOf(Source, "Degraded") == "Replaced");
        return this;
    }

    /// <summary>Makes the old source a standby in place, as the plugin does.</summary>
    public async Task<SitePair> TurnAroundAsync()
    {
        (Source, Standby) = (Standby, Source);
        Standby.Change(cluster =>
        {
            cluster.Spec.Standby = new() { Destination = SnapshotHarness.ToS3(), SetAside = cluster.Status.ClusterId };
            cluster.Spec.Hibernated = cluster.Status.Archive?.Replaced == true ? null : true;
        });
        await UntilAsync(() => Standby.Cluster!.Status.ClusterId is null);
        Assert.DoesNotContain(Standby.Cluster!.Status.Problems ?? [], each => each.Reason == Reasons.Replaced);
        Standby.Members.Abandon();
        Standby.Members.SealIds.Clear();
        Standby.Change(cluster => cluster.Spec.Hibernated = null);
        await UntilReadyAsync();
        return this;
    }

    /// <summary>Deletes the old source, and creates it again as a standby of the promoted cluster.</summary>
    public async Task RecreateAsStandbyAsync()
    {
        (Source, Standby) = (Standby, Source);
        KvClusterSpec spec = KubernetesJson.Clone(Standby.Cluster!.Spec);
        spec.Standby = new() { Destination = SnapshotHarness.ToS3(), SetAside = $"{Standby.Members.ClusterId:x}" };
        await Standby.DeleteAsync();
        Source.Clock.Advance(Standby.Clock.GetUtcNow() - Source.Clock.GetUtcNow());
        Standby.Members.Abandon();
        Standby.Members.SealIds.Clear();
        Standby.Apply(spec);
        await UntilReadyAsync();
    }

    public void Dispose()
    {
        Source.Dispose();
        Standby.Dispose();
    }
}
