namespace Kv.Replication;

/// <summary>Completes a batch of proposals in one thread pool work item. The apply thread fills it and then calls
/// <see cref="Send"/> or <see cref="FinishHere"/>.</summary>
internal sealed class Completions : IThreadPoolWorkItem
{
    private const int ShortBytesMax = 4096;

    private readonly List<Proposal> _settled = [];

    public int Count => _settled.Count;

    /// <summary>The size of the responses.</summary>
    public long ResponseBytes { get; private set; }

    public void Add(Proposal settled)
    {
        _settled.Add(settled);
        ResponseBytes += settled.Reply.Writer.EncodedBytes;
    }

    public void Send() => ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);

    /// <summary>Completes the proposals on this thread if that is short work, and otherwise sends them.</summary>
    public void FinishHere()
    {
        if (ResponseBytes <= ShortBytesMax && _settled.TrueForAll(static each => each.HasShortContinuation))
            Execute();
        else
            Send();
    }

    public void Execute()
    {
        using FollowUps.Scope followUps = FollowUps.Collect();
        foreach (Proposal proposal in _settled)
            proposal.Tell();
    }
}
