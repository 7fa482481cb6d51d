using k8s.Models;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members;

namespace Kv.Operator.Clusters.Observing.Trends;

/// <summary>Finds out whether the members that run but are not ready make progress. Opening, repairing and receiving a
/// database take longer as the database grows, so the planner's deadlines apply only to a member that makes no
/// progress.</summary>
public sealed class MemberProgress
{
    /// <summary>A pod that is still not ready at this age is asked for its progress in starting or catching up. A
    /// normal start takes less time.</summary>
    private static readonly TimeSpan UsualStartTime = TimeSpan.FromSeconds(10);

    /// <summary>How long a member that starts or catches up still counts as making progress after its last sign of
    /// progress. The time spans many passes, because a busy member misses some queries.</summary>
    private static readonly TimeSpan IdleMax = TimeSpan.FromMinutes(2);

    private readonly Dictionary<string, Watch> _watches = []; // The key is the UID of a member's pod.

    /// <summary>Asks the members that are slow to become ready how far they are with starting or catching up, and
    /// returns all pods with what is known about that progress.</summary>
    /// <param name="observed">The observed state, whose pods must still have the kubelet's total restart counts and not
    /// the counts of recent crashes.</param>
    public async Task<ObservedPod[]> AddAsync(
        ObservedCluster observed, IReadOnlyList<V1Pod> pods, IMemberClient calls, CancellationToken cancellationToken)
    {
        foreach (string gone in _watches.Keys.Except(observed.Pods.Select(pod => pod.Uid)).ToArray())
            _watches.Remove(gone);

        var explained = new List<ObservedPod>();
        foreach (ObservedPod pod in observed.Pods)
        {
            Watch watch = WatchOf(pod, observed);
            string? address = pods.FirstOrDefault(each => each.Uid() == pod.Uid)?.Status.PodIP;
            bool isSlow = IsRunning(pod) && pod.ReadySince is null && observed.Now - pod.CreatedAt >= UsualStartTime;
            if (isSlow && !string.IsNullOrEmpty(address))
            {
                Uri url = new UriBuilder("http", address, ClusterLayout.MetricsPort).Uri;
                await AskAsync(watch, new(pod.Member, url, url.Authority), observed, calls, cancellationToken);
            }

            explained.Add(Explain(pod, watch, observed));
        }

        return [.. explained];
    }

    private static bool IsRunning(ObservedPod pod) =>
        pod is { AwaitsStart: false, IsTerminating: false, IsFinished: false }
            and { Problem: PodProblem.None, NodeDownSince: null, Inspection: null };

    /// <summary>Returns what is remembered about a pod's progress in starting and catching up. That memory starts over
    /// when the member is ready and answers reads, or when its volume has grown, because earlier failures say nothing
    /// about the member after either event.</summary>
    private Watch WatchOf(ObservedPod pod, ObservedCluster observed)
    {
        long capacity = observed.Volumes.FirstOrDefault(volume => volume.Member == pod.Member)?.CapacityBytes ?? 0;
        bool serves = pod.ReadySince is not null &&
            observed.Answers.Any(answer => answer.Member == pod.Member && answer.ServesReads);
        if (serves || !_watches.TryGetValue(pod.Uid, out Watch? watch) || watch.CapacityBytes != capacity)
            return _watches[pod.Uid] = new Watch { CapacityBytes = capacity, Restarts = pod.Crashes };

        if (watch.Restarts != pod.Crashes)
        {
            (watch.Restarts, watch.Start) = (pod.Crashes, null);
            watch.CatchUp.OnRestart(pod.HadFullDisk);
        }

        return watch;
    }

    /// <summary>Asks a member that is not ready how far it is with starting, and with catching up with the
    /// leader.</summary>
    /// <param name="watch">What is remembered about the member's progress. The answers are stored in it.</param>
    /// <param name="port">The member's metrics port, which answers even before the client port is open.</param>
    private static async Task AskAsync(
        Watch watch, MemberEndpoint port, ObservedCluster observed, IMemberClient calls, CancellationToken token)
    {
        StartStatus? start = await calls.AskStartAsync(port, token);
        if (start is not null)
            (watch.Start, watch.AnsweredAt) = (start, observed.Now);

        // The metrics are requested only from a member that has finished starting or has answered in this pass. A
        // member that hangs would otherwise delay the pass by one more timeout.
        if (start?.Phase != StartPhase.Started && observed.Answers.All(answer => answer.Member != port.Member))
            return;
        CatchUpMetrics? sample = await calls.AskCatchUpAsync(port, token);
        if (sample is not null)
            watch.CatchUp.Add(sample, observed.Answers.Max(answer => (long?)answer.RaftIndex) ?? 0, observed.Now);
    }

    /// <summary>Returns a member's pod with what is known about the member's progress in starting or catching up:
    /// whether it advances, what it is doing, or that its volume is too small for the leader's snapshot. The planner's
    /// deadlines do not apply to a member that advances.</summary>
    /// <param name="watch">What the member has reported about its progress in this and earlier reconcile
    /// passes.</param>
    private static ObservedPod Explain(ObservedPod pod, Watch watch, ObservedCluster observed)
    {
        if (watch.CatchUp.FailsToReceive && !HasRoomForSnapshot(pod, watch, observed))
        {
            const string Text = "its volume has no room for the leader's snapshot; raise spec.storage.size";
            return pod with { LacksRoomToCatchUp = true, ProblemText = Text };
        }

        if (!IsRunning(pod))
            return pod;
        if (observed.Now - watch.CatchUp.AdvancedAt < IdleMax)
            pod = pod with { IsAdvancing = true, ProblemText = watch.CatchUp.Text };
        bool isAnswerRecent = observed.Now - watch.AnsweredAt < IdleMax;
        if (watch.Start is not { } start || !isAnswerRecent || pod.ReadySince is not null)
            return pod;

        // A member is in the phase Waiting if its files are damaged and it cannot repair them yet.
        return pod with
        {
            IsAdvancing = pod.IsAdvancing || start.IsAdvancing,
            HasDamagedFiles = start.Phase == StartPhase.Waiting,
            ProblemText = ProgressText.OfStart(start) ?? pod.ProblemText,
        };
    }

    /// <summary>Whether a member's volume can hold its present database, its log and a snapshot from the leader at the
    /// same time. The snapshot's size is estimated from the largest database of the other members.</summary>
    private static bool HasRoomForSnapshot(ObservedPod pod, Watch watch, ObservedCluster observed)
    {
        long snapshot =
            observed.Answers.Where(answer => answer.Member != pod.Member).Max(answer => (long?)answer.StoreBytes) ?? 0;
        return StoreSizing.FitsVolume(watch.CatchUp.StoreBytes + snapshot + StoreSizing.LogBytes, watch.CapacityBytes);
    }

    private sealed class Watch
    {
        public long CapacityBytes { get; init; }

        public int Restarts { get; set; }

        public StartStatus? Start { get; set; }

        public DateTimeOffset AnsweredAt { get; set; }

        public CatchUpWatch CatchUp { get; } = new();
    }
}
