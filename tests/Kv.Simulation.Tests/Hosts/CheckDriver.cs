using Kv.Files;
using Kv.Files.Pages;
using Kv.Replication;
using Kv.Simulation.Tests.World;
using Kv.Store;

namespace Kv.Simulation.Tests.Hosts;

/// <summary>Starts the members' scrubs and comparisons, and carries out the steps of <see cref="RepairProtocol"/> with
/// calls instead of HTTP. It fails the run if a sound member is blamed or differs, or at an alarm.</summary>
internal sealed class CheckDriver(SimulatedWorld world)
{
    private readonly TimeSpan _scrubPause = TimeSpan.FromMilliseconds(world.Random.Next(20, 600));
    private readonly TimeSpan _comparisonPause = TimeSpan.FromMilliseconds(world.Random.Next(500, 8000));
    private readonly Dictionary<MemberProcess, int> _passes = [];

    /// <summary>Null while the founders start.</summary>
    public Cluster? Cluster { get; set; }

    public int Count { get; set; }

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

    public bool Explains(MemberProcess process, Exception fault)
    {
        Run(process, RepairProtocol.OnFault(fault), revision: 0);
        return process.HasEnded;
    }

    /// <summary>Whether the leader would promote a learner.</summary>
    public bool Admits(ulong learner)
    {
        HashVote? vote = null;
        MemberProcess? leader = Cluster!.Running.FirstOrDefault(static each => each.View.IsLeader && !each.IsPaused);
        leader?.Do(() => vote = Compare(leader));
        return vote?.Admits(learner) == true;
    }

    public bool Reaches(Host host, MemberProcess peer) => !peer.IsPaused
        && !Cluster!.Network[host.Id, peer.Host.Id].IsCut && !Cluster.Network[peer.Host.Id, host.Id].IsCut;

    private static DatabaseDamage? FindDamage(Action check)
    {
        try
        {
            check();
            return null;
        }
        catch (CorruptDataException damage)
        {
            return DatabaseDamage.Of(damage);
        }
    }

    private void Repeat(MemberProcess process, TimeSpan pause, Action work) =>
        process.After(world.Between(pause / 2, pause), () =>
        {
            work();
            Repeat(process, pause, work);
        });

    private void Scrub(MemberProcess process) => process.Member.Store.Backend.TakeScrubStep(step =>
    {
        if (FindDamage(() => Scrub(process, step)) is { } damage)
            OnDamage(process.Host, damage);
        _passes[process] = _passes.GetValueOrDefault(process) + (step.IsLast ? 1 : 0);
    });

    private void Scrub(MemberProcess process, ScrubStep step)
    {
        try
        {
            step.Run();
        }
        catch (CorruptDataException damage) when (RepairProtocol.MayBeInSettings(damage))
        {
            StoreParts store = process.Member.Store;
            store.Kv.CheckEachRow(CancellationToken.None);
            process.After(TimeSpan.Zero, () => store.RestoreSettings(() => Insists(process, revision: null)));
        }
    }

    private MemberProcess? Reach(MemberProcess from, ulong id) => id == from.Host.Id ? from
        : Cluster?.Find(id)?.Process is { } peer && Reaches(from.Host, peer) ? peer : null;

    private HashVote Compare(MemberProcess process)
    {
        (ulong self, ulong applied) = (process.Host.Id, process.View.Applied);
        process.Member.Store.Kv.HashKv(0, out KeyValueHash own);
        HashVote keys = RequireSoundAlike(Vote(process, own));
        IReadOnlyList<ClusterMember> members = process.Member.Store.Members.Members;
        StateReport?[] reports = [.. members.Select(each => Reach(process, each.Id)?.ReportStates())];
        HashVote states = RequireSoundAlike(process.ReportStates().Compare(members, reports));
        if (RepairProtocol.ConfirmsCopy(self, keys, states))
            process.Host.Marks.ConfirmCopy(applied);
        if (keys.HasDifference)
            Run(process, RepairProtocol.OnDifference(self, keys), own.Revision);
        Run(process, RepairProtocol.OnVote(self, states), own.Revision);
        return keys;
    }

    private HashVote RequireSoundAlike(HashVote vote) =>
        vote.HasDifference && vote.Compared.Where(each => !Cluster!.Find(each.Member)!.IsRotten)
            .DistinctBy(static each => each.Hash).Count() > 1
            ? throw new SimulationFailedException($"sound members differ in their {vote.Subject}: {vote.Describe()}")
            : vote;

    private void Run(MemberProcess process, IEnumerable<CheckStep> steps, long revision)
    {
        StoreParts store = process.Member.Store;
        foreach (CheckStep step in steps.TakeWhile(_ => !process.HasEnded))
        {
            switch (step)
            {
                case CheckStep.CheckRows check:
                    check.Damage = FindDamage(store.Backend.CheckRows);
                    break;
                case CheckStep.Compare compare when store.Kv.HashKv(revision, out KeyValueHash own) == KvError.None:
                    compare.Vote = Vote(process, own);
                    break;
                case CheckStep.Ask ask:
                    ask.AllInsist = ask.Peers.Count == ask.Peers.Count(each =>
                        Reach(process, each.Member) is { } peer && Insists(peer, ask.Compares ? revision : null));
                    break;
                case CheckStep.Leave leave:
                    OnDamage(process.Host, leave.Damage);
                    break;
                case CheckStep.RaiseAlarm alarm:
                    throw new SimulationFailedException($"an alarm is raised: {alarm.Vote.Describe()}");
            }
        }
    }

    private bool Insists(MemberProcess process, long? revision)
    {
        Run(process, RepairProtocol.OnAsked(process.Host.Id, compares: revision is not null), revision ?? 0);
        return !process.HasEnded;
    }

    private HashVote Vote(MemberProcess process, KeyValueHash own) => new([
        .. process.Member.Store.Members.Members.Select(member =>
        {
            var answer = new MemberHash(member.Id, !member.IsLearner, Hash: null);
            if (member.Id == process.Host.Id)
                return answer with { Hash = own.Hash, IsCopy = process.Host.Marks.IsCopy };
            if (Reach(process, member.Id) is not { } peer)
                return answer;
            peer.Do(() =>
            {
                if (peer.Member.Store.Kv.HashKv(own.Revision, out KeyValueHash hash) == KvError.None
                    && hash.CompactRevision == own.CompactRevision)
                {
                    answer = answer with { Hash = hash.Hash, IsCopy = peer.Host.Marks.IsCopy };
                }
            });
            return answer;
        }),
    ]);

    private void OnDamage(Host host, DatabaseDamage damage)
    {
        if (!host.IsRotten && !(host.HadReadErrors && damage.Kind == DamageKind.Disk))
            throw new SimulationFailedException($"the sound member {host.Id} was blamed: {damage.Finding}");
        world.Trace.Note(world.Now, host.Id, TraceKind.Fault, more: damage.Finding);
        host.Kill();
        host.UseDisk(() => host.Marks.MarkDamage(damage));
    }
}
