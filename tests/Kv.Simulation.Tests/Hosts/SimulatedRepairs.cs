using Kv.Files;
using Kv.Files.Log;
using Kv.Replication;
using Kv.Simulation.Tests.World;
using Kv.Store;

namespace Kv.Simulation.Tests.Hosts;

/// <summary>Runs the members' scrubs, comparisons and repairs as a node does, with calls instead of threads and HTTP.
/// It fails the run if a sound member is blamed or differs, or if an alarm would be due.</summary>
internal sealed class SimulatedRepairs(SimulatedWorld world)
{
    private static readonly TimeSpan RetryMost = TimeSpan.FromMilliseconds(500);

    private readonly TimeSpan _scrubPause = TimeSpan.FromMilliseconds(world.Random.Next(20, 600));
    private readonly TimeSpan _comparisonPause = TimeSpan.FromMilliseconds(world.Random.Next(500, 8000));
    private readonly Dictionary<MemberProcess, int> _passes = [];

    /// <summary>Null while the founders start.</summary>
    public Cluster? Cluster { get; set; }

    public int Count { get; private set; }

    /// <summary>Whether every member has since begun and finished a pass of its scrub.</summary>
    public Func<bool> AwaitPasses()
    {
        _passes.Clear();
        return () => Cluster!.Hosts.All(host => host.Process is { } process && _passes.GetValueOrDefault(process) >= 2);
    }

    public void OnStarted(MemberProcess process)
    {
        Repeat(process, _scrubPause, () => Scrub(process));
        Repeat(process, _comparisonPause, () => Compare(process));
        process.After(TimeSpan.Zero, () => Compare(process));
    }

    /// <summary>As <c>DamageHandler.Explains</c>.</summary>
    public bool Explains(MemberProcess process, Exception fault)
    {
        if (fault is CorruptDataException damage && Host.Files.IsInDatabase(damage))
            OnDamage(process.Host, DatabaseDamage.Of(damage));
        return process.HasEnded || !HasSoundRows(process);
    }

    /// <summary>Whether the leader would promote a learner.</summary>
    public bool Admits(ulong learner)
    {
        HashVote? vote = null;
        MemberProcess? leader = Cluster!.Running.FirstOrDefault(static each => each.View.IsLeader && !each.IsPaused);
        leader?.Do(() => vote = Compare(leader));
        return vote?.Admits(learner) == true;
    }

    /// <summary>Asks one peer for its database, and starts the member again in a while.</summary>
    public void Repair(Host host, CorruptDataException found)
    {
        RequireRotten(host, found.Message);
        world.After(world.Between(TimeSpan.Zero, RetryMost), host.Start);
        DatabaseDamage damage = MarksOf(host).ReadDamage() ?? DatabaseDamage.Of(found);
        using DatabaseRepair repair = DatabaseRepair.Begin(host.Disk, Host.Files, damage, host.Options.Log)
            ?? throw new SimulationFailedException($"member {host.Id} has no WAL: {found.Message}");

        // A member that was still joining has the others from its flags.
        ulong[] known = [.. repair.ReadMembers().Select(static member => member.Id)];
        MemberProcess[] peers =
        [
            .. Cluster!.Running.Where(peer => repair.MayCopyFrom(peer.Host.Id) && Reaches(host, peer)
                && (known.Contains(peer.Host.Id) || !known.Contains(host.Id))),
        ];
        if (peers.Length == 0 || ReadDatabase(world.Pick(peers)) is not { } bytes)
            return;
        string copy = Path.Combine(Host.Files.Snapshots, "tmp-fetched");
        using (IFile file = host.Disk.Open(copy, FileAccessMode.Create))
        {
            file.Write(0, bytes);
            file.Sync();
        }

        LogState before = LogReader.Summarize(host.Disk, Host.Files.Log).State;
        bool isRepaired = repair.TryReplace(copy, out string? finding);
        world.Trace.Note(world.Now, host.Id, TraceKind.Fault, more: finding ?? "repaired");
        LogState after = LogReader.Summarize(host.Disk, Host.Files.Log).State;
        if (after.Term < before.Term || (after.Term == before.Term && after.Vote != before.Vote))
            throw new SimulationFailedException($"the repair of member {host.Id} changed {before} to {after}");
        host.IsRotten = !isRepaired;
        Count += isRepaired ? 1 : 0;
    }

    private static MemberMarks MarksOf(Host host) => new(host.Disk, Host.Files);

    private static void RequireRotten(Host host, string finding)
    {
        if (!host.IsRotten)
            throw new SimulationFailedException($"the sound member {host.Id} was blamed: {finding}");
    }

    private static byte[]? ReadDatabase(MemberProcess peer)
    {
        byte[]? bytes = null;
        peer.Do(() =>
        {
            peer.Member.Store.Backend.ForceCommit();
            using var store = StoreSnapshot.Begin(peer.Member.Store.Backend);
            byte[] read = new byte[store.Bytes];
            store.Read(0, read);
            bytes = read;
        });
        return bytes;
    }

    private void Repeat(MemberProcess process, TimeSpan pause, Action work) =>
        process.After(world.Between(pause / 2, pause), () =>
        {
            work();
            Repeat(process, pause, work);
        });

    private void Scrub(MemberProcess process) => process.Member.Store.Backend.TakeScrubStep(step =>
    {
        step.Run();
        _passes[process] = _passes.GetValueOrDefault(process) + (step.IsLast ? 1 : 0);
    });

    private bool Reaches(Host host, MemberProcess peer) => !peer.IsPaused
        && !Cluster!.Network[host.Id, peer.Host.Id].IsCut && !Cluster.Network[peer.Host.Id, host.Id].IsCut;

    // As DifferenceResolver: each suspect checks itself, and a difference that remains would raise the alarm.
    private HashVote Compare(MemberProcess process)
    {
        ulong applied = process.View.Applied;
        process.Member.Store.Kv.HashKv(0, out KeyValueHash own);
        HashVote vote = Vote(process, own);
        if (vote.Confirms(process.Host.Id))
            MarksOf(process.Host).ConfirmCopy(applied);
        if (!vote.HasDifference)
            return vote;

        MemberHash[] sound = [.. vote.Compared.Where(each => !Cluster!.Find(each.Member)!.IsRotten)];
        if (sound.DistinctBy(static each => each.Hash).Count() > 1)
            throw new SimulationFailedException($"sound members differ: {string.Join(' ', vote.Members)}");
        bool isResolved = false;
        foreach (MemberHash each in vote.Compared)
        {
            if (Cluster!.Find(each.Member)!.Process is not { } suspect || !HasSoundRows(suspect))
            {
                isResolved = true;
            }
            else if (vote.Outvoted.Contains(each))
            {
                isResolved = true;
                OnDamage(suspect.Host, new("outvoted") { OutvotedBy = [.. vote.Majority.Select(one => one.Member)] });
            }
        }

        return isResolved
            ? vote
            : throw new SimulationFailedException($"an alarm is due: {string.Join(' ', vote.Members)}");
    }

    private HashVote Vote(MemberProcess process, KeyValueHash own) => new([
        .. process.Member.Store.Members.Members.Select(member =>
        {
            var answer = new MemberHash(member.Id, !member.IsLearner, Hash: null);
            if (member.Id == process.Host.Id)
                return answer with { Hash = own.Hash, IsCopy = MarksOf(process.Host).IsCopy };
            if (Cluster?.Find(member.Id)?.Process is not { } peer || !Reaches(process.Host, peer))
                return answer;
            peer.Do(() =>
            {
                if (peer.Member.Store.Kv.HashKv(own.Revision, out KeyValueHash hash) == KvError.None
                    && hash.CompactRevision == own.CompactRevision)
                {
                    answer = answer with { Hash = hash.Hash, IsCopy = MarksOf(peer.Host).IsCopy };
                }
            });
            return answer;
        }),
    ]);

    private bool HasSoundRows(MemberProcess process)
    {
        try
        {
            process.Member.Store.Backend.CheckRows();
            return true;
        }
        catch (CorruptDataException damage)
        {
            OnDamage(process.Host, DatabaseDamage.Of(damage));
            return false;
        }
    }

    private void OnDamage(Host host, DatabaseDamage damage)
    {
        RequireRotten(host, damage.Finding);
        world.Trace.Note(world.Now, host.Id, TraceKind.Fault, more: damage.Finding);
        host.Kill();
        host.UseDisk(() => MarksOf(host).MarkDamage(damage));
    }
}
