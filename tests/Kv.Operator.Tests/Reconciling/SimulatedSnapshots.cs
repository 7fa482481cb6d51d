using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Simulates the snapshot controller. Each snapshot starts in one tick and finishes in the next.</summary>
public sealed class SimulatedSnapshots(MemoryApi api, TimeProvider clock)
{
    private const string Unpulled = "The Job has no image.";

    /// <summary>If not empty, snapshots stay pending with this message.</summary>
    public string Awaited { get; set; } = "";

    /// <summary>Whether the Jobs of snapshots cannot pull their image.</summary>
    public bool LackImage { get; set; }

    /// <summary>Whether snapshots fail.</summary>
    public bool DoFail { get; set; }

    /// <summary>Returns the API server's refusal of the pod of a snapshot's Job, or null if it accepts the pod.
    /// </summary>
    public Func<string?> RefusalOfPod { get; set; } = () => null;

    public void Tick()
    {
        string obstacle = RefusalOfPod() ?? Awaited;
        foreach (V1KvSnapshot snapshot in api.All<V1KvSnapshot>().Where(each => !SnapshotReport.IsOver(each)))
        {
            (string phase, string reason, string message) = (obstacle, snapshot.Status?.Phase, DoFail) switch
            {
                ({ Length: > 0 } awaited, _, _) => (SnapshotReport.Pending, "ClaimMissing", awaited),
                _ when LackImage => (SnapshotReport.Running, "Running", Unpulled),
                (_, not SnapshotReport.Running, _) => (SnapshotReport.Running, "Running", "It is taken."),
                (_, _, true) => (SnapshotReport.Failed, "JobFailed", "The snapshot failed: the disk is on fire"),
                _ => (SnapshotReport.Done, "Verified", "It is kept."),
            };
            api.Change<V1KvSnapshot>(snapshot.Name(), changed =>
            {
                changed.Status = SnapshotReport.Make(changed, phase, reason, message, clock.GetUtcNow());
                changed.Status.Verified = phase == SnapshotReport.Done ? true : null;
                if (message == Unpulled)
                    (changed.Status.JobProblem, changed.Status.JobLacksImage) = (message, true);
            });
        }
    }
}
