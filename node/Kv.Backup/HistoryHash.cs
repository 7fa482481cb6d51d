using Kv.Files;
using Kv.Files.Pages;
using Kv.Primitives;
using Kv.Store;

namespace Kv.Backup;

/// <summary>Computes the HashKV hash of a page file that is not in use. It opens the store as a node would but writes
/// nothing, so it also works on a snapshot file.</summary>
public static class HistoryHash
{
    /// <param name="revision">The revision to hash, or 0 for the latest.</param>
    public static KeyValueHash Compute(IDisk disk, string path, long revision)
    {
        UserFile.RequireDatabase(disk, "stat", path);

        var lane = new NullLane();
        var options = new BackendOptions { CommitLane = lane, Pages = new PageFileOptions { ReadOnly = true } };
        using var backend = Backend.Open(disk, path, options);
        var store = MvccStore.Open(backend, new NoLeases(), lane);
        var error = store.HashKv(revision, out var hash);
        if (error != KvError.None)
            throw new CommandFailedException(KvErrorTable.Text(error));

        return hash;
    }

    /// <summary>A lane that discards all work, so an unfinished compaction is not resumed.</summary>
    private sealed class NullLane : ILane
    {
        public void Post(Action work)
        {
        }
    }

    /// <summary>A stub: lease attachments do not affect the hash.</summary>
    private sealed class NoLeases : ILeaseAttachments
    {
        public bool Exists(long lease) => false;

        public void Attach(long lease, ReadOnlySpan<byte> key) => Invariant.Require(false);

        public void Detach(ReadOnlySpan<byte> key)
        {
        }
    }
}
