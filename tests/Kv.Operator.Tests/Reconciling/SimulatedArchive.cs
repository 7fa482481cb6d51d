using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Adds the archive's controller, an archiver that keeps up, and its Jobs to the world of a cluster.</summary>
internal sealed class SimulatedArchive : IArchiverClient
{
    private readonly Harness _world;
    private readonly SnapshotHarness _jobs;
    private readonly DateTime _began;

    public SimulatedArchive(Harness world)
    {
        (_world, _jobs, _began) = (world, new SnapshotHarness(world), world.Clock.GetUtcNow().UtcDateTime);
        _jobs.AddSecret();
        world.Change(cluster => cluster.Spec.Archive = new ArchiveSpec { Destination = SnapshotHarness.ToS3() });
    }

    public bool IsReplaced { get; set; }

    public string? ReplacedBy { get; set; }

    /// <summary>The last revision that the archiver has stored.</summary>
    public long Revision { get; set; } = 41;

    /// <summary>Changes each report before the operator gets it.</summary>
    public Func<ArchiverReport, ArchiverReport> Reports { get; set; } = report => report;

    public SnapshotHarness Jobs => _jobs;

    public IEnumerable<V1Job> Ran => _jobs.Ran;

    /// <summary>Each pass has a new controller, as after a crash.</summary>
    public Task PassAsync() =>
        _jobs.CreateArchiveReconciler(this).ReconcileAsync("default", "demo", CancellationToken.None);

    public void Tick()
    {
        _jobs.RunJobs();
        foreach (V1Pod pod in _world.Api.All<V1Pod>())
        {
            if (pod.GetLabel(ArchiverPod.Label) is not null && pod.Status.PodIP is null)
                _world.Api.Change<V1Pod>(pod.Name(), started => started.Status.PodIP = "10.0.0.1");
        }
    }

    public Task<ArchiverReport?> AskAsync(string address, CancellationToken cancellationToken) =>
        Task.FromResult<ArchiverReport?>(Reports(new ArchiverReport
        {
            Timeline = 1,
            ClusterId = _world.Cluster!.Status.ClusterId,
            From = _began,
            Until = _world.Clock.GetUtcNow().UtcDateTime,
            UntilRevision = Revision,
            Replaced = IsReplaced,
            ReplacedBy = ReplacedBy,
        }));
}
