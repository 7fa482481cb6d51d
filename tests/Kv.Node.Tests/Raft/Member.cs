using System.Text;
using Kv.Raft;

namespace Kv.Node.Tests.Raft;

/// <summary>A Raft node with a fake disk and store, driven step by step. Writes, applies and sends are queued until the
/// test runs them. A crash discards the queued work.</summary>
internal sealed class Member
{
    private readonly Func<NodeId, RaftOptions> _options;
    private readonly Queue<Output> _unwritten = [];
    private readonly Queue<Output> _unapplied = [];

    public Member(NodeId id, Func<NodeId, RaftOptions> options, RestoredState restored)
    {
        Id = id;
        _options = options;
        Disk = new MemberDisk(restored);
        Memory = new MemberDisk(restored);
        Store = new MemberStore(restored.Applied, restored.Conf);
        Raft = new RaftNode(options(id), Disk.Restore(Store));
    }

    public NodeId Id { get; }

    public RaftNode Raft { get; private set; }

    public MemberDisk Disk { get; private set; }

    /// <summary>The node's in-memory log, including unwritten entries, as of the last output taken.</summary>
    public MemberDisk Memory { get; private set; }

    public MemberStore Store { get; private set; }

    public bool IsUp { get; private set; } = true;

    /// <summary>Messages that have left this member.</summary>
    public Queue<Message> Sent { get; } = [];

    public List<ReadState> ReadStates { get; } = [];

    public List<Entry> Dropped { get; } = [];

    public bool HasUnwritten => _unwritten.Count > 0;

    public bool HasUnapplied => _unapplied.Count > 0;

    /// <summary>Takes the node's output; returns it, or null if there is none.</summary>
    public Output? Take()
    {
        var output = new Output();
        if (!Raft.TakeOutput(output))
            return null;

        Memory.Write(output);
        foreach (Message message in output.Messages)
            Send(message);
        ReadStates.AddRange(output.ReadStates);
        Dropped.AddRange(output.Dropped);
        if (output.WriteNumber != 0 || output.HardState is not null)
            _unwritten.Enqueue(output);
        if (output.Committed.Count > 0 || output.Snapshot is not null)
            _unapplied.Enqueue(output);
        return output;
    }

    /// <summary>Makes the oldest write durable and sends the messages that were waiting for it.</summary>
    public Output Persist()
    {
        Output output = _unwritten.Dequeue();
        Disk.Write(output);
        if (output.WriteNumber != 0)
            Raft.OnPersisted(output.WriteNumber);
        foreach (Message message in output.MessagesAfterPersist)
            Send(message);
        return output;
    }

    /// <summary>Whether the next output can be applied. A snapshot must be persisted before it is applied.</summary>
    public bool CanApply =>
        _unapplied.TryPeek(out Output? next) && (next.Snapshot is null || !_unwritten.Contains(next));

    public Output Apply()
    {
        Output output = _unapplied.Dequeue();
        if (output.Snapshot is { } snapshot)
        {
            Store.Restore(snapshot);
            Raft.OnApplied(snapshot.Id.Index);
        }

        Apply(output.Committed.Where(entry => entry.Index > Store.Applied));
        if (output.Committed is [.., var last])
            Raft.OnApplied(last.Index);
        return output;
    }

    /// <summary>Applies only the first entries of the next batch. Raft is notified of each membership change at once,
    /// but of other entries only when the batch finishes.</summary>
    public IReadOnlyList<Entry> ApplyFirst(int count)
    {
        List<Entry> first = _unapplied.Peek().Committed[..count];
        Apply(first);
        return first;
    }

    private void Apply(IEnumerable<Entry> entries)
    {
        foreach (Entry entry in entries)
        {
            ConfState conf = ConfChangeCodec.TryDecode(entry, out ConfChangeV2? change)
                ? Raft.ApplyConfChange(entry.Index, change)
                : Store.Conf;
            Store.Apply(entry, conf);
        }
    }

    /// <summary>Drops the log up to <paramref name="index"/>, in memory and on disk.</summary>
    public void Compact(ulong index)
    {
        Store.Save();
        Raft.Compact(index);
        Disk.Compact(index);
        Memory.Compact(index);
    }

    /// <summary>Crashes the member. The given number of entries from the write in progress reach the disk.</summary>
    public void Crash(int tornEntries = 0)
    {
        IsUp = false;
        if (_unwritten.TryPeek(out Output? underWay))
            Disk.WriteTorn(underWay, tornEntries);
        _unwritten.Clear();
        _unapplied.Clear();
        Sent.Clear();
    }

    public void Restart()
    {
        Store = Store.AsAfterCrash();
        RestoredState restored = Disk.Restore(Store);
        Disk = new MemberDisk(restored);
        Memory = new MemberDisk(restored);
        Raft = new RaftNode(_options(Id), restored);
        IsUp = true;
    }

    private void Send(Message message)
    {
        if (message.Snapshot is { } snapshot)
            message = WithContent(message, Store.ToSnapshot(atLeast: snapshot.Id));
        Sent.Enqueue(message);
    }

    private static Message WithContent(Message message, Snapshot snapshot) => new()
    {
        Type = message.Type,
        To = message.To,
        From = message.From,
        Term = message.Term,
        Snapshot = snapshot,
    };

    public override string ToString()
    {
        var text = new StringBuilder();
        text.Append($"{Id} {Raft.Role} term={Raft.Term} lead={Raft.LeaderId} last={Raft.LastEntry}");
        text.Append($" commit={Raft.Committed} applied={Raft.Applied}");
        return text.ToString();
    }
}
