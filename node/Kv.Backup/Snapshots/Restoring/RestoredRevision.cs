using System.Globalization;
using Kv.Files.Pages;
using Kv.Primitives;
using Kv.Store;

namespace Kv.Backup;

/// <summary>Reads and raises the revision in the database file of a stopped member. All earlier revisions are marked
/// compacted, so a watcher that has seen a discarded history gets an error and resynchronizes.</summary>
public static class RestoredRevision
{
    /// <summary>The environment variable with the minimum revision after a restore. It is not a flag, because earlier
    /// releases would reject an unknown flag.</summary>
    public const string MinVariable = "KV_RESTORE_MIN_REVISION";

    /// <summary>The highest minimum that is accepted. It leaves room for later writes.</summary>
    public const long MinMax = 1L << 62;

    /// <returns>0 if the variable is not set.</returns>
    /// <exception cref="CommandFailedException">The value is not a revision.</exception>
    public static long ReadMin(Func<string, string?> variable) => ReadMin(variable, MinVariable);

    internal static long ReadMin(Func<string, string?> variable, string name)
    {
        if (variable(name) is not { Length: > 0 } text)
            return 0;
        return long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long min) && min <= MinMax
            ? min
            : throw new CommandFailedException($"{name} must be a number from 0 to {MinMax}, not '{text}'");
    }

    public static long Read(PageFile pages) => ReadLast(pages).Main;

    /// <exception cref="CommandFailedException">The sum is too large for a revision.</exception>
    public static long Bump(long revision, long bump) => bump <= long.MaxValue - revision
        ? revision + bump
        : throw new CommandFailedException(
            $"--bump-revision {bump} is too large, because the snapshot's revision {revision} plus that number " +
            "does not fit into 63 bits");

    /// <summary>Writes an empty row at a revision above the current one, as etcdutl does. The node completes the
    /// compaction when it starts.</summary>
    public static void Raise(WriteTransaction write, long revision)
    {
        // The row's key is part of the store's hash. It must have etcdutl's sub-revision, which is 0, so that members
        // agree even if some were restored with etcdutl.
        Span<byte> key = stackalloc byte[Revision.EncodedBytes];
        new Revision(revision, Sub: 0).Encode(key, isDelete: false);
        write.CreateBucketIfMissing("key"u8).Put(key, []);
        write.CreateBucketIfMissing("meta"u8).Put("scheduledCompactRev"u8, key);
    }

    private static Revision ReadLast(PageFile pages)
    {
        var last = new Revision(Main: 1, Sub: 0); // A store that was never written to is at revision 1.
        using ReadTransaction read = pages.BeginRead();
        if (read.TryOpenBucket("key"u8, out Bucket keys))
        {
            Cursor cursor = keys.OpenCursor();
            if (cursor.SeekLast())
                last = Later(last, cursor.Key);
        }

        // If the last keys were deleted and compacted, only the compaction still records the revision.
        return read.TryOpenBucket("meta"u8, out Bucket meta) && meta.TryGet("scheduledCompactRev"u8, out var compacted)
            ? Later(last, compacted)
            : last;
    }

    // A malformed revision is reported when the store is loaded.
    private static Revision Later(Revision known, ReadOnlySpan<byte> encoded) =>
        Revision.TryDecode(encoded, out Revision found, out _) && found > known ? found : known;
}
