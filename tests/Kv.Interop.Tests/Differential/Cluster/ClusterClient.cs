namespace Kv.Interop.Tests.Differential;

/// <summary>Sends recorded requests to random members, and compares the answers with the model's.
/// <para>If the outcome of a write is unknown, the write may still be on its way to the log, so it is not safe to send
/// it again. The client then restarts all members. That drops every message in flight, and the new leader's first entry
/// settles for good whether the write is in the log.</para></summary>
internal sealed class ClusterClient(Members members, Journal journal, Random random)
{
    private const int AttemptsMax = 5;

    public Server PickMember() => random.Pick(members.Serving);

    public Task SendAsync(Exchange[] step) => step is [{ IsWrite: true } write] ? WriteAsync(write) : ReadAsync(step);

    public async Task WriteAsync(Exchange write)
    {
        if (PickMemberFor(write) is not { } member)
            return;
        journal.AddOperation(write, member);
        Answer answer = await member.SendAsync(write.Request);
        if (!answer.IsUnknown)
        {
            write.MustMatch(answer, member);
            return;
        }

        await RestartAllAsync(member, answer);
        await SettleAsync(write, member);
    }

    /// <summary>Picks a member that may get the write. Returns null if the write must be left out.</summary>
    private Server? PickMemberFor(Exchange write)
    {
        if (!write.IsRefusedForRevision)
            return PickMember();

        // etcd and earlier releases put such a transaction into the log, and the other etcd members then apply it.
        // The model has refused the transaction, so nothing changes if it is left out.
        Server[] ours = [.. members.Serving.Where(member => member.Program.IsOurs)];
        return ours.Length > 0 ? random.Pick(ours) : null;
    }

    /// <summary>Makes sure that a write with an unknown outcome is applied exactly once. All members must have been
    /// restarted since the write was sent.</summary>
    public async Task SettleAsync(Exchange write, Server member)
    {
        for (int attempt = 1; attempt <= AttemptsMax; attempt++)
        {
            // The response is lost, but the audit compares the write's effect.
            if (await member.CatchUpAsync() != write.RevisionBefore && write.Expected.Succeeded)
            {
                journal.Count("writes with an unknown outcome that had been applied");
                return;
            }

            journal.Count("writes with an unknown outcome that were sent again");
            Answer answer = await member.SendAsync(write.Request);
            if (!answer.IsUnknown)
            {
                if (!write.IsRefusedAsRepeated(answer))
                    write.MustMatch(answer, member);
                return;
            }

            await RestartAllAsync(member, answer);
        }

        Assert.Fail($"{member} has given no clear answer in {AttemptsMax} attempts.\n{write}");
    }

    private async Task RestartAllAsync(Server member, Answer unknown)
    {
        journal.AddFault($"All members restart, because {member} has answered a write with {unknown}");
        journal.Count($"restarts of all members after {unknown}");
        await members.KillAllAsync();
        await members.LaunchAllAsync();
    }

    private async Task ReadAsync(Exchange[] reads)
    {
        Server member = PickMember();
        foreach (Exchange read in reads)
            journal.AddOperation(read, member);

        // The linearizable reads go first, because they must be right even if the member lags. Once one of them has
        // succeeded, the member has caught up for the others.
        Exchange[] linearizable = [.. reads.Where(read => !read.MayBeStale)];
        await CompareAsync(linearizable, member);
        if (!linearizable.Any(read => read.Expected.Succeeded))
            await member.CatchUpAsync();
        await CompareAsync(reads.Where(read => read.MayBeStale), member);
    }

    private static Task CompareAsync(IEnumerable<Exchange> reads, Server member) => Task.WhenAll(reads.Select(
        async read => read.MustMatch(await member.RepeatAsync(read.Request, answer => !answer.IsUnknown), member)));
}
