using System.Text;
using Kv.Raft;

namespace Kv.Node.Tests.Raft;

/// <summary>Raft's safety invariants, which must hold despite crashes and lost, delayed or duplicated messages. They
/// are checked after every step, against the history of all members:
/// <list type="bullet">
/// <item>A term has at most one leader, elected by a quorum. Members vote once per term (§5.2).</item>
/// <item>Terms never decrease.</item>
/// <item>An entry's ID determines its content and all earlier entries (Log Matching, §5.3).</item>
/// <item>A leader commits only entries of its own term that a quorum has on disk (§5.4.2).</item>
/// <item>A committed entry is the same everywhere and is in every later leader's log (§5.4).</item>
/// <item>All stores apply the same entry and have the same membership at each index.</item>
/// <item>No member sends a message that contradicts another member's state.</item>
/// <item>A read sees everything that was committed before it started (§8).</item>
/// </list></summary>
internal sealed class ClusterRules(IReadOnlyDictionary<NodeId, Member> members)
{
    // More entries than one step can apply. Older entries were compared when they were applied.
    private const int ComparedAgain = 50;

    private readonly Dictionary<ulong, NodeId> _leaders = [];
    private readonly Dictionary<(NodeId Voter, ulong Term), NodeId> _votes = [];
    private readonly Dictionary<EntryId, (string Text, EntryId Previous)> _entries = [];
    private readonly Dictionary<ulong, (EntryId Id, string Text)> _applied = [];
    private readonly Dictionary<ulong, (EntryId Id, ulong ByTerm)> _committed = [];
    private readonly Dictionary<ulong, ConfState> _confs = [];
    private readonly Dictionary<ulong, ulong> _reads = [];
    private readonly Dictionary<NodeId, Seen> _seen = [];
    private readonly Dictionary<NodeId, ulong> _compared = [];

    /// <summary>The highest index that any member has known to be committed.</summary>
    public ulong Committed { get; private set; }

    public int LeaderCount => _leaders.Count;

    public int AppliedCount => _applied.Count;

    public int AnsweredReadCount { get; private set; }

    public void OnReadAsked(ulong context) => _reads.Add(context, Committed);

    /// <summary>Call this after each step of a member.</summary>
    public void OnStep(Member member)
    {
        var now = new Seen(member.Raft.Term, member.Raft.Role, member.Raft.Committed);
        Seen before = _seen.GetValueOrDefault(member.Id, now with { Role = RaftRole.Follower });
        if (now == before)
            return;

        _seen[member.Id] = now;
        Assert.True(now.Term >= before.Term, $"{member}: was in term {before.Term}.");
        if (now.Role == RaftRole.Leader && (before.Role != RaftRole.Leader || before.Term != now.Term))
            CheckElection(member);
        else if (now.Role == RaftRole.Leader && now.Committed > before.Committed)
            CheckCommit(member, before.Committed);
        Committed = Math.Max(Committed, now.Committed);
    }

    /// <summary>Resets the tracked state that a member loses in a restart.</summary>
    public void OnRestarted(Member member)
    {
        HardState durable = member.Disk.HardState;
        _seen[member.Id] = new Seen(durable.Term, RaftRole.Follower, member.Raft.Committed);
        _compared[member.Id] = 0;
    }

    public void OnTaken(Member member, Output output)
    {
        Assert.Empty(output.Contradictions);
        foreach (Entry entry in output.Entries)
            CheckLogMatching(member, entry);
        if (output.SoftState is { Role: RaftRole.Leader })
            CheckCompleteness(member);
        foreach (ReadState read in output.ReadStates)
        {
            AnsweredReadCount++;
            Assert.True(read.Index >= _reads[read.Context], $"{member}: a read misses what was committed before it.");
        }

        CompareCommitted(member);
    }

    public void OnSent(Message message)
    {
        if (message is not { Type: MessageType.VoteResponse, Reject: false })
            return;

        NodeId candidate = _votes.GetValueOrDefault((message.From, message.Term), message.To);
        Assert.True(
            candidate == message.To,
            $"{message.From} votes for {candidate} and {message.To} in term {message.Term}.");
        _votes[(message.From, message.Term)] = message.To;
    }

    /// <summary>State-machine safety: no two stores differ in what they applied at an index.</summary>
    public void OnApplied(Member member)
    {
        IReadOnlyList<(EntryId Id, string Text)> history = member.Store.History;
        if (_confs.TryGetValue(member.Store.Applied, out ConfState? conf))
            Assert.Equal(conf, member.Store.Conf);
        _confs[member.Store.Applied] = member.Store.Conf;

        int known = 0;
        for (int i = history.Count - 1; i >= 0 && known < ComparedAgain; i--)
        {
            if (!_applied.TryAdd(history[i].Id.Index, history[i]))
                known++;
            (EntryId Id, string Text) elsewhere = _applied[history[i].Id.Index];
            Assert.True(elsewhere == history[i], $"{member}: {history[i]}, elsewhere {elsewhere}.");
            Assert.True(
                !_committed.TryGetValue(history[i].Id.Index, out var committed) || committed.Id == history[i].Id,
                $"{member}: applied {history[i]}, committed was {committed}.");
        }
    }

    // A leader's vote for itself is never sent as a message, so check that it is on disk instead.
    private void CheckElection(Member member)
    {
        ulong term = member.Raft.Term;
        NodeId known = _leaders.GetValueOrDefault(term, member.Id);
        Assert.True(known == member.Id, $"{known} and {member.Id} lead in term {term}.");
        _leaders[term] = member.Id;

        HardState durable = member.Disk.HardState;
        Assert.True(
            (durable.Term, durable.Vote) == (term, member.Id),
            $"{member}: leads by a vote of its own that a crash would undo.");
        CheckQuorum(
            member,
            voter => voter == member.Id || _votes.GetValueOrDefault((voter, term)) == member.Id,
            "it is no quorum that chose it");
    }

    private void CheckCommit(Member leader, ulong before)
    {
        ulong committed = leader.Raft.Committed;
        EntryId? last = IdAt(leader.Memory, committed);
        Assert.True(
            last is { } id && id.Term == leader.Raft.Term,
            $"{leader}: commits {last} of another term by counting.");
        CheckQuorum(leader, voter => Has(members[voter].Disk, last!.Value), $"no quorum has {last} on disk");
        for (ulong index = before + 1; index <= committed; index++)
        {
            if (IdAt(leader.Memory, index) is { } entry)
                Commit(leader, entry);
        }
    }

    private static void CheckQuorum(Member leader, Func<NodeId, bool> agrees, string complaint)
    {
        ConfState conf = leader.Raft.Conf;
        IReadOnlyList<NodeId>[] sets = [conf.Voters, conf.VotersOutgoing];
        foreach (IReadOnlyList<NodeId> voters in sets)
        {
            Assert.True(
                voters.Count == 0 || voters.Count(agrees) > voters.Count / 2,
                $"{leader}: {complaint} in {conf}.");
        }
    }

    private static bool Has(MemberDisk disk, EntryId id) =>
        disk.Compacted.Index >= id.Index || disk.Find(id.Index)?.Id == id;

    private static EntryId? IdAt(MemberDisk log, ulong index) =>
        index == log.Compacted.Index ? log.Compacted : log.Find(index)?.Id;

    private void Commit(Member member, EntryId id)
    {
        (EntryId known, ulong _) = _committed.GetValueOrDefault(id.Index, (id, member.Raft.Term));
        Assert.True(known == id, $"{member}: commits {id}, but {known} was committed.");
        _committed.TryAdd(id.Index, (id, member.Raft.Term));
    }

    // The entries that a member considers committed must match those recorded when a leader committed them.
    private void CompareCommitted(Member member)
    {
        ulong committed = member.Raft.Committed;
        for (ulong index = _compared.GetValueOrDefault(member.Id) + 1; index <= committed; index++)
        {
            if (IdAt(member.Memory, index) is { } id && _committed.TryGetValue(index, out var known))
                Assert.True(known.Id == id, $"{member}: takes {id} for committed, but {known.Id} was.");
        }

        _compared[member.Id] = Math.Max(committed, _compared.GetValueOrDefault(member.Id));
    }

    /// <summary>An entry's ID must determine its content and, by induction, all earlier entries.</summary>
    private void CheckLogMatching(Member member, in Entry entry)
    {
        EntryId previous = member.Memory.Find(entry.Index - 1)?.Id ?? member.Memory.Compacted;
        if (previous.Index != entry.Index - 1)
            return; // the previous entry was compacted

        (string Text, EntryId Previous) found = (Encoding.UTF8.GetString(entry.Data.Span), previous);
        (string Text, EntryId Previous) known = _entries.GetValueOrDefault(entry.Id, found);
        Assert.True(found == known, $"{member}: entry {entry.Id} is {found}, elsewhere {known}.");
        _entries[entry.Id] = found;
    }

    /// <summary>A leader must have every entry committed by earlier leaders.</summary>
    private void CheckCompleteness(Member member)
    {
        foreach ((EntryId id, ulong byTerm) in _committed.Values)
        {
            Assert.True(
                byTerm >= member.Raft.Term || Has(member.Memory, id),
                $"{member}: leads without {id}, which was committed in term {byTerm}.");
        }
    }

    private readonly record struct Seen(ulong Term, RaftRole Role, ulong Committed);
}
