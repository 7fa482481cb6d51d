using System.Text;
using Kv.Store;
using Mvccpb;

namespace Kv.Backup;

/// <summary>Notes, during a replay, the last entry that deletes the target's key or begins its deletion.</summary>
/// <param name="deletedBy">Later revisions are ignored.</param>
internal sealed class DeletionFinder(ReplayStore store, RestoreTarget target, long deletedBy) : IChangeSink
{
    private readonly IReadOnlyList<ReadOnlyMemory<byte>> _keys = target.Announced?.Keys ?? [target.DeletedKey!.Value];

    /// <summary>The entry before the last deletion so far.</summary>
    public ulong? IndexBefore { get; private set; }

    /// <summary>The announced deletions so far.</summary>
    public List<(string Key, long Revision)> Announced { get; } = [];

    public void Publish(long revision, ReadOnlySpan<Change> changes)
    {
        foreach (ref readonly Change change in changes)
        {
            for (int at = 0; at < _keys.Count; at++)
            {
                if (change.Key.Span.SequenceEqual(_keys[at].Span))
                    Note(_keys[at].Span, revision, change.IsDelete ? default(ReadOnlyMemory<byte>?) : change.KeyValue);
            }
        }
    }

    public void Restore(long revision)
    {
        foreach (ReadOnlyMemory<byte> key in _keys)
        {
            if (Get(key.Span, revision - 1) is not null)
                Note(key.Span, revision, Get(key.Span, revision));
        }
    }

    /// <param name="keyValue">Null if the key was deleted.</param>
    private void Note(ReadOnlySpan<byte> key, long revision, ReadOnlyMemory<byte>? keyValue)
    {
        if (revision > deletedBy || (keyValue is not null && !IsAnnounced(keyValue)))
            return;
        if (target.Announced is not null)
        {
            if (IsAnnounced(Get(key, revision - 1)))
                return;
            Announced.Add((Encoding.UTF8.GetString(key), revision));
        }

        IndexBefore = store.Index;
    }

    private bool IsAnnounced(ReadOnlyMemory<byte>? keyValue) =>
        keyValue is { } found && target.Announced?.IsIn(KeyValue.Parser.ParseFrom(found.Span).Value) == true;

    private ReadOnlyMemory<byte>? Get(ReadOnlySpan<byte> key, long revision) =>
        store.Parts.Kv.TryGetAt(key, revision, out ReadOnlyMemory<byte> found) ? found : (ReadOnlyMemory<byte>?)null;
}
