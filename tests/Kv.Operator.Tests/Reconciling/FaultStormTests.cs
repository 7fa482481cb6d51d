using System.Text.Json;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Schedules;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Tests.Health;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Gives a cluster with backups, users and certificates two faults at a time, in any of those parts. Each
/// fault must enter the list of problems, and leave it after its cure. All views must agree after each step.</summary>
[Quick]
public sealed class FaultStormTests
{
    [Theory]
    [Seeds(12, Few = 3)]
    public async Task Each_fault_is_listed_until_it_is_cured(int seed)
    {
        using var world = new Harness(tls: new TlsSpec { Peer = new() });
        var storm = new Storm(world);
        await storm.UntilHealthyAsync();
        Fault[] faults = storm.Faults();
        new Random(seed).Shuffle(faults);

        foreach (Fault[] pair in faults.Chunk(2))
        {
            Array.ForEach(pair, fault => fault.Inject());
            await storm.UntilAsync(listed => pair.All(fault => listed.Contains(fault.Reason)));
            foreach (Fault fault in pair)
            {
                Assert.Contains(fault.Reason, HealthViews.ReasonsOf(world.Cluster!));
                fault.Cure();
                await storm.UntilAsync(listed => !listed.Contains(fault.Reason));
            }

            await storm.UntilHealthyAsync();
        }
    }

    [Fact]
    public async Task Certificates_that_run_out_during_a_long_pause_are_listed_until_they_are_renewed()
    {
        using var world = new Harness(tls: new TlsSpec { Peer = new() });
        var storm = new Storm(world);
        await storm.UntilHealthyAsync();

        world.Change(cluster => cluster.Spec.Paused = true);
        await storm.UntilAsync(listed => listed is [] && world.Cluster!.Status.Phase == "Paused");
        await storm.LetPassAsync(TimeSpan.FromDays(85));
        await storm.UntilAsync(listed => listed.Contains("CertificateExpiring") && listed.Contains("Paused"));
        world.Change(cluster => cluster.Spec.Paused = false);

        await storm.UntilHealthyAsync();
    }

    [Fact]
    public async Task A_rotation_that_waits_for_a_person_is_listed_until_it_goes_on()
    {
        using var world = new Harness(tls: new TlsSpec { Client = new() });
        var storm = new Storm(world);
        await storm.UntilHealthyAsync();

        world.Api.Remove<V1Secret>("demo-ca");
        world.RestartOperator();
        await storm.UntilAsync(listed => listed.Contains("AuthorityLost") && listed.Contains("RotationWaiting"));
        world.Change(cluster => cluster.SetAnnotation(Names.RefuseClients, cluster.Status.AuthorityRotationOverride));

        await storm.UntilAsync(listed => !listed.Contains("RotationWaiting"));
    }

    [Theory]
    [InlineData(StandbyState.SourceSilent, "SourceSilent")]
    [InlineData(StandbyState.WrongKey, "NotFollowing")]
    [InlineData(StandbyState.Gap, "Gap")]
    public async Task A_standby_lists_its_fault_until_it_follows_again(StandbyState state, string reason)
    {
        using SitePair pair = await SitePair.StartAsync();
        Assert.Empty(Listed());

        pair.Standby.Site!.Reports = report => report with { State = state };
        await pair.UntilAsync(() => Listed().Contains(reason));
        Assert.StartsWith($"{reason}: ", pair.Standby.Cluster!.Status.Message, StringComparison.Ordinal);
        pair.Standby.Site.Reports = report => report;

        await pair.UntilAsync(() => Listed() is []);
        Assert.Equal("Standby", pair.Standby.Cluster!.Status.Backup);

        string[] Listed()
        {
            Array.ForEach(pair.Both, world => HealthViews.MustAgree(world.Cluster!));
            return HealthViews.ReasonsOf(pair.Standby.Cluster!);
        }
    }

    private sealed record Fault(string Reason, Action Inject, Action Cure);

    private sealed class Storm
    {
        private readonly Harness _world;
        private readonly ScheduleReconciler _schedules;

        public Storm(Harness world)
        {
            _world = world;
            (world.Archive, world.Auth) = (new SimulatedArchive(world), new SimulatedAuth(world));
            world.Members.FullPrefixes = [];
            world.Change(cluster => cluster.Spec.Snapshots = Disasters.Nightly());
            _schedules = new(world.Api, world.Archive.Jobs.FailedDeletions, new OperatorDefaults(), world.Clock);
        }

        public Fault[] Faults() =>
        [
            new("PrefixFull", () => _world.Members.FullPrefixes!.Add("/a/"), _world.Members.FullPrefixes!.Clear),
            new("SecretMissing", () => NameSecret("gone"), () => NameSecret("access")),
            new("SnapshotFailed", () => TakeSnapshot(fails: true), () => TakeSnapshot(fails: false)),
            new("ArchiveFailing", () => FailUpkeep("no space"), () => FailUpkeep(null)),
            new("UserRefused", AddReservedUser, () => _world.Api.Remove<V1KvUser>("root")),
            new("InvalidSpec", () => SetAffinity(JsonElement.Parse("[]")), () => SetAffinity(null)),
            new(
                "PodUnschedulable",
                () => _world.Kubelet.Problems["demo-1"] = PodProblem.Unschedulable,
                _world.Kubelet.Problems.Clear),
            new("FileDamaged", () => _world.Members.DamagedFiles["demo-2"] = "wal", _world.Members.DamagedFiles.Clear),
        ];

        public Task UntilHealthyAsync() => UntilAsync(listed => listed is [] && _world.IsInDesiredState());

        public async Task UntilAsync(Func<string[], bool> isSo)
        {
            for (int step = 0; !isSo(HealthViews.ReasonsOf(_world.Cluster!)); step++)
            {
                if (step == 400)
                    Assert.Fail($"{string.Join(' ', HealthViews.ReasonsOf(_world.Cluster!))}\n{_world.Tell()}");
                await _world.StepAsync();
                HealthViews.MustAgree(_world.Cluster!);
                await _schedules.ReconcileAsync("default", "demo", CancellationToken.None);
                HealthViews.MustAgree(_world.Cluster!);
            }
        }

        /// <summary>Advances the clock, and renews status.observedAt as the operator's controller does.</summary>
        public async Task LetPassAsync(TimeSpan time)
        {
            _world.Clock.Advance(time);
            DateTime now = _world.Clock.GetUtcNow().UtcDateTime;
            await StatusWriter.SaveAsync(
                _world.Api, _world.Cluster!, next => next.Status.ObservedAt = now, CancellationToken.None);
        }

        private void NameSecret(string name) =>
            _world.Change(cluster => cluster.Spec.Snapshots!.Destination.S3!.CredentialsSecret = name);

        private void SetAffinity(JsonElement? affinity) =>
            _world.Change(cluster => cluster.Spec.Scheduling = new() { Affinity = affinity });

        private void FailUpkeep(string? cause) =>
            _world.Archive!.Reports = report => report with { UpkeepProblem = cause };

        private void TakeSnapshot(bool fails)
        {
            _world.Snapshots.DoFail = fails;
            _world.Archive!.Jobs.AddSnapshot(SnapshotHarness.ToS3(), name: fails ? "bad" : "good");
        }

        private void AddReservedUser() => _world.Api.Add(new V1KvUser
        {
            Metadata = new V1ObjectMeta { Name = "root", NamespaceProperty = "default" },
            Spec = new KvUserSpec { Cluster = "demo" },
        });
    }
}
