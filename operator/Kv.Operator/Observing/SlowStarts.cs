using k8s.Models;
using Kv.Operator.Members;
using Kv.Operator.Objects;
using Kv.Operator.Planning;

namespace Kv.Operator.Observing;

/// <summary>Asks a member that runs, but is not ready, whether it is still opening or repairing its database.</summary>
public static class SlowStarts
{
    /// <summary>A normal start takes less time.</summary>
    private static readonly TimeSpan Usual = TimeSpan.FromSeconds(10);

    public static async Task<ObservedPod> ExplainAsync(
        ObservedPod observed, V1Pod pod, IMemberClient calls, DateTimeOffset now, CancellationToken cancellationToken)
    {
        bool isRunning = observed is { AwaitsStart: false, IsTerminating: false, IsFinished: false }
            and { Trouble: PodProblem.None, NodeDownSince: null, Inspection: null };
        if (!isRunning || observed.ReadySince is not null || now - observed.CreatedAt < Usual ||
            pod.Status.PodIP is not { Length: > 0 } address)
        {
            return observed;
        }

        Uri url = new UriBuilder("http", address, ClusterLayout.MetricsPort).Uri;
        if (await calls.AskStartAsync(new(observed.Member, url, url.Authority), cancellationToken) is not { } start)
            return observed;

        // The text omits the bytes, because each change of it writes the status.
        return observed with
        {
            IsStartAdvancing = start.IsAdvancing,
            HasDamagedFiles = start.Phase == StartPhase.Waiting,
            ProblemText = start.Phase switch
            {
                StartPhase.Opening => "it is opening its database",
                StartPhase.Verifying => "it is verifying its database",
                StartPhase.Fetching => "it is fetching a peer's database to repair its own",
                StartPhase.Waiting => "its files are damaged, and its repair waits for peers or for its disk",
                _ => observed.ProblemText,
            },
        };
    }
}
