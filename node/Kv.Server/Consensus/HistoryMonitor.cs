using System.Threading.Channels;
using Etcdserverpb;
using Kv.Replication;
using Kv.Store;

namespace Kv.Server.Consensus;

/// <summary>Follows the applied entries for <c>--compact-before-full</c>. It signals that the store has grown, and
/// remembers which compactions the members have made to free space. Their entries repeat their ID.</summary>
/// <param name="next">The observer to which all events are forwarded.</param>
internal sealed class HistoryMonitor(MvccStore store, IApplyObserver next) : IApplyObserver
{
    private const long BytesPerSignal = 256 << 10;

    // Repeated signals are coalesced.
    private readonly Channel<bool> _signals = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    private long _unsignaledBytes;
    private long _compactRevision = store.CompactRevision;
    private long _requestedRevision = -1;
    private long _freedRevision = -1;

    /// <summary>The highest revision to which a client or <c>--auto-compaction-retention</c> has asked to compact since
    /// this member started. Thread-safe.</summary>
    public long RequestedRevision => Volatile.Read(ref _requestedRevision);

    /// <summary>The highest revision to which a member has compacted to free space since this member started.
    /// Thread-safe.</summary>
    public long FreedRevision => Volatile.Read(ref _freedRevision);

    public void OnInstalling(bool isUnderWay) => next.OnInstalling(isUnderWay);

    public void OnStarting() => next.OnStarting();

    public long OnApplied(ReadOnlySpan<byte> entry, KvError error, Reply? reply)
    {
        _unsignaledBytes += entry.Length;
        if (_unsignaledBytes >= BytesPerSignal)
        {
            _unsignaledBytes = 0;
            Signal();
        }

        // These checks are cheap, so other entries are not parsed.
        if (error == KvError.Compacted || store.CompactRevision != _compactRevision)
            NoteCompaction(entry);
        return next.OnApplied(entry, error, reply);
    }

    /// <summary>Ends the present or the next <see cref="WaitAsync"/>. Thread-safe.</summary>
    public void Signal() => _signals.Writer.TryWrite(true);

    public async Task WaitAsync(CancellationToken cancellationToken) =>
        await _signals.Reader.ReadAsync(cancellationToken);

    private void NoteCompaction(ReadOnlySpan<byte> entry)
    {
        _compactRevision = store.CompactRevision;
        if (!LoggedRequest.TryParse(entry, out LoggedRequest request)
            || request.Field != InternalRaftRequest.CompactionFieldNumber)
        {
            return;
        }

        // A compaction that was refused for another reason can follow a snapshot, and must not count.
        long revision = Math.Min(CompactionRequest.Parser.ParseFrom(request.Body).Revision, _compactRevision);
        ref long highest = ref request.RepeatsId ? ref _freedRevision : ref _requestedRevision;
        Volatile.Write(ref highest, Math.Max(highest, revision));
    }
}
