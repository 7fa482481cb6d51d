using Etcdserverpb;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Differential;

/// <summary>Begins and ends the fault of each round. When a fault has begun, the serving members have a leader, so a
/// write has an unknown outcome only if the fault is meant to cause that, or if the machine is very busy.</summary>
internal sealed class FaultInjector(
    Members members, ClusterClient client, ProgramMix programs, RunFolder folder, Journal journal, Random random)
{
    private const string SnapshotArrives = "receiving database snapshot";

    private readonly MemberReplacement _replacement = new(members);

    /// <summary>Sends the round's opening write, and begins the fault.</summary>
    /// <returns>What must be done after the operations, before all members are started again.</returns>
    public async Task<Func<Task>> BeginAsync(Fault fault, Exchange opening)
    {
        Server victim = await PickVictimAsync();
        journal.Count($"faults of the kind {fault}");
        journal.AddFault(
            $"At revision {opening.RevisionBefore}: {fault}, with the victim {victim.Settings.Name}, "
            + $"among {string.Join(", ", members.All)}");
        if (fault is not (Fault.KillInCompaction or Fault.KillAll))
            await client.WriteAsync(opening);

        Func<Task> end = fault switch
        {
            Fault.Kill => await KillAndRelaunchAsync(victim),
            Fault.KillInCompaction => await KillInCompactionAsync(victim, opening),
            Fault.KillInDefragmentation => await KillInDefragmentationAsync(victim),
            Fault.KillAll => await KillAllAsync(opening),
            Fault.Pause => await PauseAsync(victim),
            Fault.LeaveBehind => await LeaveBehindAsync(victim),
            Fault.Defragment => Defragment(),
            Fault.Replace => await ReplaceAsync(victim),
            _ => await RestoreAsync(source: victim, isBumped: fault == Fault.BumpedRestore),
        };
        await members.CatchUpAsync();
        return end;
    }

    private static Task Nothing() => Task.CompletedTask;

    private async Task<Server> PickVictimAsync()
    {
        Server any = random.Pick(members.Serving);
        return random.OneIn(4) ? await members.FindLeaderAsync() ?? any : any;
    }

    /// <summary>Waits until the call has ended, but only for a few milliseconds.</summary>
    private async Task LetRunBrieflyAsync(Task call, int millisecondsMax)
    {
        Task waiting = call.WaitAsync(TimeSpan.FromMilliseconds(random.Next(millisecondsMax + 1)));
        await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void Relaunch(Server member)
    {
        member.Program = programs.ChooseBeside(members.All.Except([member]));
        member.Launch();
    }

    private void ChangeAllPrograms()
    {
        foreach ((Server member, NodeProgram program) in members.All.Zip(programs.ChooseForNewCluster()))
            member.Program = program;
    }

    private async Task<Func<Task>> KillAndRelaunchAsync(Server victim)
    {
        members.Absent = victim;
        await victim.KillAsync();
        Relaunch(victim);
        return Nothing;
    }

    private async Task<Func<Task>> KillInCompactionAsync(Server victim, Exchange compaction)
    {
        journal.AddOperation(compaction, victim);
        await LetRunBrieflyAsync(victim.SendAsync(compaction.Request), millisecondsMax: 10);
        await KillAndRelaunchAsync(victim);

        // The first request may still arrive later. That does no harm, because a repeated compaction is refused.
        await members.CatchUpAsync();
        Server member = client.PickMember();
        Answer answer = await member.RepeatAsync(compaction.Request, each => !each.IsUnknown);
        if (!compaction.IsRefusedAsRepeated(answer))
            compaction.MustMatch(answer, member);
        return Nothing;
    }

    private async Task<Func<Task>> KillInDefragmentationAsync(Server victim)
    {
        await LetRunBrieflyAsync(victim.SendAsync(new DefragmentRequest()), millisecondsMax: 20);
        return await KillAndRelaunchAsync(victim);
    }

    private async Task<Func<Task>> KillAllAsync(Exchange write)
    {
        Server member = client.PickMember();
        journal.AddOperation(write, member);
        Task<Answer> call = member.SendAsync(write.Request);
        await LetRunBrieflyAsync(call, millisecondsMax: 2);
        await members.KillAllAsync();
        Answer answer = await call;

        ChangeAllPrograms();
        await members.LaunchAllAsync();
        if (answer.IsUnknown)
            await client.SettleAsync(write, member);
        else
            write.MustMatch(answer, member);
        return Nothing;
    }

    private async Task<Func<Task>> PauseAsync(Server victim)
    {
        members.Absent = victim;
        await victim.Process.PauseAsync();
        return () => victim.Process.SendAsync("CONT");
    }

    private async Task<Func<Task>> LeaveBehindAsync(Server victim)
    {
        // While it stops, a member may append a few more entries, as when it hands over its leadership.
        const ulong LateEntriesMax = 10;
        ulong lastIndex = (await victim.AskAsync<StatusResponse>(new StatusRequest())).RaftIndex + LateEntriesMax;
        members.Absent = victim;
        await victim.StopAsync();
        return async () =>
        {
            if (victim.IsStarted)
                return; // all members were restarted during the round
            foreach (Server member in members.Serving)
                await LogFiller.FillUntilDroppedAsync(member, lastIndex, members.SnapshotCount);
            Relaunch(victim);
            if (victim.Program.IsOurs && random.OneIn(2))
            {
                Assert.True(await victim.Process.WaitForOutputAsync(SnapshotArrives, Server.WaitMax), "No snapshot.");
                journal.Count("kills while a snapshot was received");
                await victim.KillAsync();
            }
        };
    }

    private Func<Task> Defragment()
    {
        int restartCount = members.RestartCount;
        Task<Answer[]> calls = Task.WhenAll(members.All.Select(member => member.SendAsync(new DefragmentRequest())));
        return async () =>
        {
            Answer[] answers = await calls;
            if (members.RestartCount == restartCount)
                Assert.All(answers, answer => Assert.True(answer.Succeeded, $"A defragmentation has failed: {answer}"));
        };
    }

    private async Task<Func<Task>> ReplaceAsync(Server victim)
    {
        await _replacement.RemoveAsync(victim);
        return () => _replacement.AddAsync(programs.ChooseBeside(members.All));
    }

    // Each restore uses both programs' tools, whatever program then runs on the data.
    private async Task<Func<Task>> RestoreAsync(Server source, bool isBumped)
    {
        string snapshot = folder["cluster.db"];
        SnapshotTools[] both = [SnapshotTools.Ours, SnapshotTools.Etcd];
        SnapshotTools[] tools = [.. both, random.Pick(both)];
        random.Shuffle(tools);
        await tools[0].SaveAsync(source, snapshot);
        await members.KillAllAsync();
        members.PrepareNewCluster();
        ChangeAllPrograms();
        foreach ((Server member, SnapshotTools tool) in members.All.Zip(tools))
        {
            journal.AddFault($"{member} is restored with {tool}");
            member.DeleteData();
            await tool.RestoreAsync(snapshot, member.Settings, isBumped);
        }

        await members.LaunchAllAsync();
        return Nothing;
    }
}
