using System.Collections.Concurrent;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>A user action or failure, and exactly what the operator must do in response, regardless of injected faults.
/// </summary>
/// <param name="Name">The name used by tests.</param>
/// <param name="From">The initial number of members; 0 for a new cluster.</param>
/// <param name="Change">Applies the action or failure.</param>
public sealed record Scenario(string Name, int From, Action<Harness> Change)
{
    /// <summary>The cached initial state of each scenario. Fork it instead of modifying it.</summary>
    private static readonly ConcurrentDictionary<string, Lazy<Task<Harness>>> Prepared = new();

    /// <summary>Whether the cluster uses TLS.</summary>
    public bool IsSecured { get; init; }

    /// <summary>The size of an existing etcd cluster to adopt.</summary>
    public int Etcds { get; init; }

    /// <summary>Whether the operator's members have already joined the etcd members.</summary>
    public bool HasJoined { get; init; }

    /// <summary>An extra condition that must hold at the end.</summary>
    public Func<Harness, bool> IsDone { get; init; } = _ => true;

    /// <summary>The expected number of added members.</summary>
    public int Adds { get; init; }

    /// <summary>The expected number of removed members.</summary>
    public int Removes { get; init; }

    /// <summary>The expected number of created volumes.</summary>
    public int Volumes { get; init; }

    /// <summary>Whether the cluster ends up deleted.</summary>
    public bool IsEnd { get; init; }

    public static IReadOnlyList<Scenario> All { get; } =
    [
        new("create", 0, _ => { }) { Adds = 2, Volumes = 3 },
        new("create with TLS", 0, _ => { }) { Adds = 2, Volumes = 3, IsSecured = true },
        Scale(1, 3),
        Scale(3, 5),
        Scale(5, 3),
        Scale(3, 1),
        new("replace", 3, harness => harness.Api.MarkDeleted<V1PersistentVolumeClaim>("data-demo-1"))
        {
            Adds = 1,
            Removes = 1,
            Volumes = 1,
        },
        new("roll", 3, harness => harness.Change(cluster => cluster.Spec.Image = "good:3.7.2")),
        new("upgrade with a snapshot", 3, harness => harness.Change(cluster =>
        {
            cluster.Spec.Snapshots = Disasters.Nightly();
            cluster.Spec.Image = "good:3.7.2";
        })),
        new("change of authority", 1, harness => harness.Change(
            cluster => cluster.SetAnnotation(Names.RotateAuthority, "please")))
        {
            IsSecured = true,
        },
        new("turn TLS on", 3, harness => harness.Change(cluster =>
            cluster.Spec.Tls = Ports.Only(new TlsSpec { Client = new(), Peer = new() })))
        {
            IsDone = harness => harness.Cluster!.Status.Tls is { Client.Mode: "Tls", Peer.Mode: "Tls" },
        },
        new("move the leader", 3, harness => harness.Change(
            cluster => cluster.SetAnnotation(Names.MoveLeader, "demo-2")))
        {
            // If a fault makes the member look unhealthy, the request is dropped with an event.
            IsDone = harness => harness.Cluster!.GetAnnotation(Names.MoveLeader) is null &&
                (harness.Cluster!.Status.Leader == "demo-2" || (harness.CallFaultInjector.Strike is not null &&
                    harness.Events.Exists(line => line.Contains("Leadership stays", StringComparison.Ordinal)))),
        },
        new("grow volumes", 3, harness =>
        {
            harness.Kubelet.GrowsOnMountOnly = true;
            harness.Change(cluster => cluster.Spec.Storage.Size = "20Gi");
        }),
        new("lost status", 3, harness => harness.Change(cluster => cluster.Status = new KvClusterStatus())),
        new("begin with a snapshot", 0, harness =>
        {
            Disasters.AddSnapshot(harness);
            harness.Change(cluster => cluster.Spec.Bootstrap = Disasters.Begin("daily"));
        })
        {
            Adds = 2,
            Volumes = 3,
        },
        new("recover from a survivor", 3, harness =>
        {
            Disasters.LoseQuorum(harness);
            Disasters.Recover(harness, "demo-0");
        })
        {
            Adds = 2,
            Volumes = 2,
        },
        new("recover from a snapshot", 3, harness =>
        {
            Disasters.LoseQuorum(harness);
            Disasters.AddSnapshot(harness);
            Disasters.Restore(harness, SimulatedRestores.Daily);
        })
        {
            Adds = 2,
            Volumes = 3,
        },
        new("restore from the archive", 3, harness =>
        {
            harness.Archive = new SimulatedArchive(harness);
            Disasters.Restore(harness, new RestoreOrigin { Archive = new() { Revision = 41 } });
        })
        {
            Adds = 2,
            Volumes = 3,
            IsDone = harness => harness.Cluster!.Status.LastRecovery?.Number == 1 &&
                harness.Api.All<V1PersistentVolumeClaim>().Count(each => each.GetAnnotation(Names.Fenced) == "1") == 3,
        },
        new("restore and return", 1, harness =>
        {
            Disasters.AddSnapshot(harness);
            harness.Restores.Confirms = true;
            harness.Restores.Ask("a", SimulatedRestores.Daily);
            harness.Clock.Advance(TimeSpan.FromSeconds(1));
            harness.Restores.Ask("b", new RestoreOrigin { OldVolumes = new() });
        })
        {
            Volumes = 1,
            IsDone = harness => harness.Members.Discards == 2 && harness.Cluster!.Status.Leader == "demo-0",
        },
        new("adopt", 0, _ => { }) { Etcds = 3, Adds = 3, Removes = 3, Volumes = 3 },
        new("finalize", 0, harness => harness.Change(cluster => cluster.Spec.Bootstrap!.FromEtcd!.Finalize = true))
        {
            Etcds = 3,
            HasJoined = true,
            Removes = 3,
        },
        new("defragment", 3, harness => Disasters.SetDatabaseSizes(harness, 600L << 20))
        {
            IsDone = harness => harness.Members.StoreBytes.Count == 0 &&
                harness.CallFaultInjector.CountOf("defragment") == 3,
        },
        new("make room", 3, harness =>
        {
            Disasters.SetDatabaseSizes(harness, 100L << 30);
            harness.Members.FullOfHistory.UnionWith(harness.Members.StoreBytes.Keys);
            harness.Members.Alarms.Add(new ObservedAlarm(harness.Members.Leader, AlarmKind.NoSpace));
        })
        {
            IsDone = harness => harness.Members is { StoreBytes.Count: 0, Alarms.Count: 0 },
        },
        new("delete", 3, harness => harness.Api.MarkDeleted<V1KvCluster>("demo")) { IsEnd = true },
    ];

    public static Scenario Named(string name) => All.Single(each => each.Name == name);

    public override string ToString() => Name;

    /// <summary>Returns a harness in the scenario's initial state.</summary>
    public async Task<Harness> PrepareAsync(bool isCacheBehind = false)
    {
        Lazy<Task<Harness>> before = Prepared.GetOrAdd(Name, _ => new Lazy<Task<Harness>>(MakeAsync));
        return (await before.Value).Fork(isCacheBehind);
    }

    /// <summary>Whether the scenario has reached its final state.</summary>
    public bool IsOver(Harness harness) => IsEnd ? harness.Cluster is null : harness.IsInDesiredState() &&
        IsDone(harness);

    /// <summary>Applies the change and reconciles until the final state.</summary>
    /// <param name="passes">Reconciles per simulation tick.</param>
    public async Task RunAsync(Harness harness, int passes = 1)
    {
        (int adds, int removes, int volumes) = Count(harness);
        Change(harness);
        int quiet = 0;
        for (int step = 0; step < 3000 && quiet < 3; step++)
        {
            for (int pass = 1; pass < passes; pass++)
                await harness.PassAsync();
            await harness.StepAsync();
            quiet = IsOver(harness) ? quiet + 1 : 0;
        }

        Assert.True(quiet >= 3, harness.Tell());
        (int addsNow, int removesNow, int volumesNow) = Count(harness);
        Assert.True(
            (Adds, Removes, Volumes) == (addsNow - adds, removesNow - removes, volumesNow - volumes),
            $"Added {addsNow - adds}, removed {removesNow - removes}, made {volumesNow - volumes} volumes.\n" +
            harness.Tell());
    }

    /// <summary>Starts a simulated etcd cluster and sets the spec to adopt it.</summary>
    internal static void Adopt(Harness harness, int etcds, bool isFinal)
    {
        harness.Members.BeginWithEtcd(etcds);
        harness.Change(cluster => cluster.Spec.Bootstrap = new BootstrapSpec
        {
            FromEtcd = new EtcdSource { Endpoints = ["http://etcd-0.etcd:2379"], Finalize = isFinal },
        });
    }

    private async Task<Harness> MakeAsync()
    {
        TlsSpec? tls = IsSecured ? new TlsSpec { Client = new ClientTlsSpec(), Peer = new PeerTlsSpec() } : null;
        var harness = new Harness(From == 0 ? 3 : From, tls);
        if (From != 0)
            await harness.SettleAsync();
        if (Etcds != 0)
            Adopt(harness, Etcds, isFinal: !HasJoined);
        if (HasJoined)
            await harness.StepUntilAsync(() => harness.Cluster!.Status.Adoption?.Phase == "AwaitingFinalize");
        if (From == 0)
            harness.Change(cluster => cluster.Spec.Storage.ResumeFrom = "None");
        AddForeign(harness.Api);
        return harness;
    }

    private static (int Adds, int Removes, int Volumes) Count(Harness harness) => (
        harness.CallFaultInjector.CountOf("add"),
        harness.CallFaultInjector.CountOf("remove"),
        harness.Invariants.CreatedOf<V1PersistentVolumeClaim>());

    private static Scenario Scale(int from, int to) =>
        new($"{from} to {to}", from, harness => harness.Change(cluster => cluster.Spec.Replicas = to))
        {
            Adds = Math.Max(0, to - from),
            Removes = Math.Max(0, from - to),
            Volumes = Math.Max(0, to - from),
        };

    /// <summary>Adds other owners' objects to the namespace. Some have the operator's labels, as if left by an earlier
    /// cluster with the same name.</summary>
    private static void AddForeign(MemoryApi api)
    {
        api.Add(new V1Pod
        {
            Metadata = new() { Name = "demo-70", NamespaceProperty = "default", Labels = Labels() },
            Spec = new V1PodSpec { Containers = [new V1Container { Name = "theirs", Image = "good:1", Args = [] }] },
        });
        api.Add(new V1PersistentVolumeClaim
        {
            Metadata = new()
            {
                Name = "data-demo-71",
                NamespaceProperty = "default",
                Labels = Labels(),
                Annotations = new Dictionary<string, string>
                {
                    [Names.ClusterUid] = "u-0",
                    [Names.InitializedFor] = "c0",
                },
            },
            Spec = new V1PersistentVolumeClaimSpec
            {
                Resources = new V1VolumeResourceRequirements
                {
                    Requests = new Dictionary<string, ResourceQuantity> { ["storage"] = "1Gi" },
                },
            },
        });
    }

    private static Dictionary<string, string> Labels() => new() { [Names.Cluster] = "demo" };
}
