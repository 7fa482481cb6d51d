namespace Kv.Interop.Tests.Differential;

/// <summary>Repeats a round of the model on the cluster, with the round's fault.</summary>
internal sealed class RoundPlayer(Members members, ClusterClient client, FaultInjector faults, Journal journal)
{
    public async Task PlayAsync(Round round)
    {
        // 1. Begin the fault, and run the operations while it lasts.
        Func<Task> endFault = await faults.BeginAsync(round.Fault, round.Opening);
        await PlayStepsAsync(round);

        // 2. End the fault, and wait until all three members serve.
        await endFault();
        await members.LaunchAllAsync();

        // 3. Compare each member's whole state with the model's.
        await Task.WhenAll(members.All.Select(round.Audit.MustMatchAsync));
        journal.Count("audits of a member", members.All.Count);
        journal.Count("replayed events", members.All.Count * round.Audit.Replays.Sum(log => log.EventCount));
    }

    private async Task PlayStepsAsync(Round round)
    {
        await using var watchers = new LiveWatchers();
        foreach (WatchLog expected in round.LiveWatches)
            await watchers.OpenAsync(client.PickMember(), expected.Request);

        // If the client has to restart all members, the watchers break. Only the audit compares the events then.
        int restartCount = members.RestartCount;
        bool AreWatchersOpen() => members.RestartCount == restartCount;

        foreach (Exchange[] step in round.Steps)
        {
            if (step[0].Compacts && AreWatchersOpen())
                await watchers.ReadUntilAsync(step[0].RevisionBefore);
            await client.SendAsync(step);
        }

        if (!AreWatchersOpen())
            return;
        await watchers.ReadUntilAsync(round.Audit.Revision);
        watchers.MustMatch(round.LiveWatches);
        journal.Count("live events", round.LiveWatches.Sum(log => log.EventCount));
    }
}
