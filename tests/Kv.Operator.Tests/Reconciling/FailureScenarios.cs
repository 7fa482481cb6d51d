using k8s.Models;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Failure scenarios, each run long enough for the operator to report the problem.</summary>
internal static class FailureScenarios
{
    /// <summary>About 80 seconds: long enough to report a loss of quorum, too short to restart an unresponsive member.
    /// </summary>
    private const int Awhile = 40;

    /// <summary>Longer than every timeout except the learner deadline.</summary>
    private const int Long = 400;

    public static IReadOnlyList<(string Name, Func<Task<Harness>> Run)> All { get; } =
    [
        ("two of three silent", () => AfterAsync(3, Awhile, harness =>
        {
            harness.Members.Silent.Add("demo-0");
            harness.Members.Silent.Add("demo-1");
        })),
        ("a standby", async () => (await SitePair.StartAsync()).Standby),
        ("a promoted standby", async () => (await (await SitePair.StartAsync()).SwitchAsync()).Standby),
        ("a source that is only warned", SourceStopTests.WarnedSourceAsync),
        ("a source that becomes a standby", SourceStopTests.FormerSourceAsync),
        ("one of three silent", () => AfterAsync(3, Long, harness => harness.Members.Silent.Add("demo-1"))),
        ("all volumes gone", () => AfterAsync(2, Long, harness =>
        {
            foreach (V1PersistentVolumeClaim claim in harness.Api.All<V1PersistentVolumeClaim>())
                harness.Api.MarkDeleted<V1PersistentVolumeClaim>(claim.Name());
            foreach (V1Pod pod in harness.Api.All<V1Pod>())
                harness.Api.MarkDeleted<V1Pod>(pod.Name());
        })),
        ("a volume gone", () => AfterAsync(3, Awhile, harness =>
            harness.Api.MarkDeleted<V1PersistentVolumeClaim>("data-demo-1"))),
        ("a foreign volume", ForeignAsync),
        ("backups of an earlier cluster", () => PastTests.WaitingAsync(SimulatedFolders.WithEarlierLife)),
        ("backups that cannot be read", () => PastTests.WaitingAsync("no such bucket")),
        ("volumes of a deleted cluster", ReappliedAsync),
        ("restored objects", () => AfterAsync(1, Awhile, harness => new SimulatedBackupTool(harness).RestoreInPlace())),
        ("restored volumes", () => AfterAsync(1, Awhile, harness =>
            new SimulatedBackupTool(harness).CopyClaims("volume=", "volume=pv-1"))),
        ("no cert-manager", WithoutIssuerAsync),
        ("a seed in company", InCompanyAsync),
        ("an alien voter", () => AfterAsync(3, Awhile, harness =>
        {
            harness.Members.AddLate("http://elsewhere:2380", isLearner: false);
            harness.Change(cluster => cluster.Spec.Image = "good:3.7.2");
        })),
        ("a bad image", () => AfterAsync(3, Long, harness =>
        {
            harness.Kubelet.BadImages.Add("bad:3.7.2");
            harness.Change(cluster => cluster.Spec.Image = "bad:3.7.2");
        })),
        ("a store full of live data", () => AfterAsync(3, Awhile, harness => Fill(harness, isLive: true))),
        ("a store full of history", () => AfterAsync(3, Awhile, harness => Fill(harness, isLive: false))),
        ("a store that is mostly free", () => AfterAsync(1, Awhile, harness =>
            harness.Members.StoreBytes["demo-0"] = 600L << 20)),
        ("more data than memory", () => StorageWarningTests.WithDataAsync(mebibytes: 420, memory: "512Mi")),
        ("bad data, and no other", () => AfterAsync(1, Awhile, harness => Corrupt(harness, "demo-0"))),
        ("bad data of one", () => AfterAsync(3, Awhile, harness => Corrupt(harness, "demo-1"))),
        ("a class that does not grow", () => AfterAsync(1, Awhile, harness =>
        {
            harness.Api.Add(new V1StorageClass
            {
                Metadata = new()
                {
                    Name = "fixed",
                    Annotations = new Dictionary<string, string>
                    {
                        ["storageclass.kubernetes.io/is-default-class"] = "true",
                    },
                },
            });
            harness.Change(cluster => cluster.Spec.Storage.Size = "20Gi");
        })),
        ("a size that is taken back too late", async () =>
        {
            Harness harness = await AfterAsync(1, 0, harness =>
                harness.Change(cluster => cluster.Spec.Storage.Size = "20Gi"));
            await harness.SettleAsync();
            harness.Change(cluster => cluster.Spec.Storage.Size = "10Gi");
            await harness.StepAsync();
            return harness;
        }),
        ("a size that is none", () => AfterAsync(1, 3, harness =>
            harness.Change(cluster => cluster.Spec.Storage.Size = "a lot"))),
        ("a quota that is used up", () => AfterAsync(1, Awhile, harness =>
        {
            harness.Api.Forbids = entity => entity is V1Pod ? "exceeded quota: pods=1" : null;
            harness.Change(cluster => cluster.Spec.Replicas = 3);
        })),
        ("a snapshot that is not there", () => BeginningAsync(_ => { })),
        ("a snapshot that is damaged", () => BeginningAsync(harness =>
        {
            Disasters.AddSnapshot(harness);
            harness.Kubelet.Problems["demo-0"] = PodProblem.InitFailing;
        })),
        ("a damaged snapshot, and a pause", async () =>
        {
            Harness harness = await BeginningAsync(harness =>
            {
                Disasters.AddSnapshot(harness);
                harness.Kubelet.Problems["demo-0"] = PodProblem.InitFailing;
            });
            harness.Change(cluster => cluster.Spec.Paused = true);
            await harness.StepAsync();
            return harness;
        }),
        ("the retired annotation", () => AfterAsync(1, 3, harness =>
            harness.Change(cluster => cluster.SetAnnotation(Names.Recover, "archive=latest")))),
        ("a copy that has no room", () => AfterAsync(3, Awhile, harness =>
        {
            Disasters.LoseQuorum(harness);
            Disasters.Recover(harness, "demo-0");
            harness.Kubelet.Problems["demo-0"] = PodProblem.InitFailing;
        })),
        ("a recovery that is withdrawn", WithdrawnAsync),
        ("a version too far", () => AfterAsync(3, Awhile, harness =>
            harness.Change(cluster => cluster.Spec.Version = "3.9.0"))),
        ("an image of another name", () => AfterAsync(3, Awhile * 3, harness =>
        {
            harness.Members.VersionInImages = "3.7.1";
            harness.Change(cluster => cluster.Spec.Version = "3.7.2");
        })),
        ("a snapshot that fails before an upgrade", () => AfterAsync(3, Awhile, harness =>
        {
            harness.Snapshots.DoFail = true;
            harness.Change(cluster =>
            {
                cluster.Spec.Snapshots = Disasters.Nightly();
                cluster.Spec.Version = "3.7.2";
            });
        })),
        ("a place that is corrected before an upgrade", CorrectedAsync),
        ("a stranger during a roll", StrangerAsync),
        ("an etcd cluster that nobody gives up", () => AdoptingAsync(isFinal: false, _ => { })),
        ("an etcd cluster out of reach", () =>
            AdoptingAsync(isFinal: true, harness => harness.Members.EtcdFault = "no route")),
        ("an etcd cluster of other certificates", () =>
            AdoptingAsync(isFinal: true, harness => harness.Members.EtcdFault = "certificate")),
        ("an etcd cluster that takes no learner", () =>
            AdoptingAsync(isFinal: true, harness => harness.Members.LearnerRefusal = "etcdserver: unhealthy cluster")),
        ("an etcd cluster of long ago", () =>
            AdoptingAsync(isFinal: true, harness => harness.Members.EtcdVersion = "3.3.27")),
        ("an etcd cluster that was made anew", () => AdoptingAsync(isFinal: true, harness =>
        {
            harness.Change(cluster => cluster.Status = new KvClusterStatus { ClusterId = "c1" });
            harness.Members.EtcdClusterId = 0xc2;
        })),
        ("authentication", () => AfterAsync(1, 3, harness => harness.Members.NeedsLogin = true)),
        ("an etcd cluster whose key is missing", () => AdoptingAsync(isFinal: true, harness =>
            harness.Change(cluster => cluster.Spec.Auth = new AuthSpec { Jwt = new() { SecretName = "none" } }))),
        ("authentication that is not on yet", () =>
            AfterAsync(1, 3, harness => harness.Change(cluster => cluster.Spec.Auth = new() { Enabled = true }))),
        ("TLS beside etcd members", async () =>
        {
            Harness harness = await AdoptingAsync(isFinal: false, _ => { });
            harness.Change(cluster => cluster.Spec.Tls = new TlsSpec { Peer = new PeerTlsSpec() });
            await harness.RunAsync(minutes: 1);
            Assert.Equal("Plain", harness.Cluster!.Status.Tls!.Peer!.Mode);
            return harness;
        }),
        ("a snapshot that fails before a sleep", () => AfterAsync(3, Awhile, harness =>
        {
            harness.Snapshots.DoFail = true;
            harness.Change(cluster => (cluster.Spec.Snapshots, cluster.Spec.Hibernated) = (Disasters.Nightly(), true));
        })),
        ("a sleep", async () =>
        {
            Harness harness = await AfterAsync(3, Awhile, harness => harness.Change(cluster =>
                (cluster.Spec.Snapshots, cluster.Spec.Hibernated) = (Disasters.Nightly(), true)));
            harness.Change(cluster => cluster.Spec.Hibernated = false);
            await harness.SettleAsync();
            return harness;
        }),
        ("a pause", () => AfterAsync(1, 3, harness => harness.Change(cluster => cluster.Spec.Paused = true))),
        ("a pod without a node", () => WithProblemAsync(PodProblem.Unschedulable)),
        ("a pod without its image", () => WithProblemAsync(PodProblem.ImageMissing)),
        ("a pod that ends", () => WithProblemAsync(PodProblem.Crashing)),
        ("a pod without memory", () => WithProblemAsync(PodProblem.OutOfMemory)),
        ("a pod that does not start", () => WithProblemAsync(PodProblem.NotStarting, Awhile * 2)),
        ("one node", () => MoveTests.PlacedAsync("a1", "a1", "a1")),
        ("one zone", () => MoveTests.PlacedAsync("a1", "a2", "a3")),
        ("two zones", () => MoveTests.PlacedAsync("a1", "a2", "b1")),
        ("three zones", () => MoveTests.PlacedAsync("a1", "b1", "c1")),
    ];

    private static async Task<Harness> CorrectedAsync()
    {
        Harness harness = await AfterAsync(3, Awhile, harness =>
        {
            harness.Snapshots.Awaited = "There is no claim.";
            harness.Change(cluster =>
            {
                cluster.Spec.Snapshots = Disasters.Nightly();
                cluster.Spec.Version = "3.7.2";
            });
        });
        harness.Change(cluster => cluster.Spec.Snapshots!.Destination.S3!.Bucket = "right");
        await harness.StepAsync();
        return harness;
    }

    private static async Task<Harness> StrangerAsync()
    {
        var harness = new Harness();
        await harness.SettleAsync();
        harness.Change(cluster => cluster.Spec.Version = "3.7.2");
        await harness.StepUntilAsync(() => harness.Cluster!.Status.MembersBeforeRoll is not null);
        harness.Members.AddLate("http://elsewhere:2380", isLearner: true);
        for (int step = 0; step < Awhile; step++)
            await harness.StepAsync();
        return harness;
    }

    private static async Task<Harness> AdoptingAsync(bool isFinal, Action<Harness> strike)
    {
        var harness = new Harness();
        Scenario.Adopt(harness, etcds: 3, isFinal);
        strike(harness);
        for (int step = 0; step < Awhile * 3; step++)
            await harness.StepAsync();
        return harness;
    }

    private static async Task<Harness> AfterAsync(int replicas, int steps, Action<Harness> strike)
    {
        var harness = new Harness(replicas);
        await harness.SettleAsync();
        strike(harness);
        for (int step = 0; step < steps; step++)
            await harness.StepAsync();
        return harness;
    }

    private static Task<Harness> WithProblemAsync(PodProblem problem, int steps = Awhile) =>
        AfterAsync(3, steps, harness =>
        {
            harness.Kubelet.Problems["demo-1"] = problem;
            harness.Api.MarkDeleted<V1Pod>("demo-1");
        });

    private static async Task<Harness> BeginningAsync(Action<Harness> strike)
    {
        var harness = new Harness();
        harness.Change(cluster => cluster.Spec.Bootstrap = Disasters.Begin("daily"));
        strike(harness);
        for (int step = 0; step < Awhile; step++)
            await harness.StepAsync();
        return harness;
    }

    private static async Task<Harness> WithdrawnAsync()
    {
        Harness harness = await AfterAsync(3, 0, harness =>
        {
            Disasters.LoseQuorum(harness);
            Disasters.Recover(harness, "demo-0");
        });
        await harness.StepUntilAsync(() => harness.Cluster!.Status.Recovery is not null);
        harness.Api.Remove<V1KvRestore>("recovery");
        for (int step = 0; step < Awhile; step++)
            await harness.StepAsync();
        return harness;
    }

    private static async Task<Harness> ForeignAsync()
    {
        var harness = new Harness();
        harness.Api.Add(new V1PersistentVolumeClaim
        {
            Metadata = new() { Name = "data-demo-0", NamespaceProperty = "default" },
            Spec = new V1PersistentVolumeClaimSpec
            {
                Resources = new V1VolumeResourceRequirements
                {
                    Requests = new Dictionary<string, ResourceQuantity> { ["storage"] = "5Gi" },
                },
            },
        });
        for (int step = 0; step < Awhile; step++)
            await harness.StepAsync();
        return harness;
    }

    private static async Task<Harness> WithoutIssuerAsync()
    {
        var harness = new Harness(1, new TlsSpec
        {
            Client = new ClientTlsSpec
            {
                Issuer = CertificateIssuer.CertManager,
                IssuerRef = new IssuerReference { Name = "ours" },
            },
        });
        harness.Api.Unknown = typeof(V1Certificate);
        await harness.StepAsync();
        await harness.StepAsync();
        return harness;
    }

    private static async Task<Harness> InCompanyAsync()
    {
        var harness = new Harness();
        await harness.StepUntilAsync(() => harness.Members.IsUp("demo-0"));
        harness.Members.AddLate("http://elsewhere:2380", isLearner: true);
        await harness.StepAsync();
        return harness;
    }

    private static void Fill(Harness harness, bool isLive)
    {
        harness.Members.StoreBytes["demo-1"] = 100L << 30;
        if (isLive)
            harness.Members.FullStores.Add("demo-1");
        harness.Members.Alarms.Add(new ObservedAlarm(IdOf(harness, "demo-1"), AlarmKind.NoSpace));
    }

    private static void Corrupt(Harness harness, string member) =>
        harness.Members.Alarms.Add(new ObservedAlarm(IdOf(harness, member), AlarmKind.Corrupt));

    private static ulong IdOf(Harness harness, string member) =>
        harness.Members.Members.Single(line => SimulatedMembers.HostOf(line) == member).Id;

    private static async Task<Harness> ReappliedAsync()
    {
        Harness harness = await AfterAsync(1, 0, _ => { });
        await harness.DeleteAsync();
        harness.Apply(new KvClusterSpec { Storage = { ResumeFrom = "bad" } });
        await harness.RunAsync(minutes: 1);
        harness.Change(cluster => cluster.Spec.Storage.ResumeFrom = null);
        await harness.SettleAsync();
        return harness;
    }
}
