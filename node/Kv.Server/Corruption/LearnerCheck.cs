using Kv.Replication;
using Kv.Store;

namespace Kv.Server.Corruption;

/// <summary>Compares a learner's hash with the voters' before it is promoted. A peer that must read its store
/// for that, such as etcd, can outlast the request timeout. The comparison then continues in the background, and a
/// later promotion request uses its result.</summary>
/// <param name="onFault">Called if a comparison throws.</param>
internal sealed class LearnerCheck(
    CorruptionMonitor monitor, TimeProvider time, Action<string, Exception> onFault, CancellationToken stop)
{
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ValidFor = TimeSpan.FromMinutes(5);

    private readonly Lock _lock = new();
    private Task<(HashVote? Vote, long EndedAt)>? _last;

    public async Task<bool> AdmitsAsync(ulong learner)
    {
        try
        {
            (HashVote? vote, _) = await Find(learner).WaitAsync(WaitMax, time, CancellationToken.None);
            return vote?.Admits(learner) == true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    private Task<(HashVote? Vote, long EndedAt)> Find(ulong learner)
    {
        lock (_lock)
        {
            bool isUsable = _last is { IsCompleted: false } || (_last?.Result is ({ } vote, long endedAt)
                && vote.Admits(learner) && time.GetElapsedTime(endedAt) < ValidFor);
            return isUsable ? _last! : _last = CompareAsync();
        }
    }

    private async Task<(HashVote? Vote, long EndedAt)> CompareAsync()
    {
        Task<HashVote> comparing = monitor.CompareCurrentAsync(HashSource.Memory, stop);
        await ((Task)comparing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (comparing.Exception is { } fault)
            onFault("upkeep", fault.GetBaseException());
        return (comparing.IsCompletedSuccessfully ? await comparing : null, time.GetTimestamp());
    }
}
