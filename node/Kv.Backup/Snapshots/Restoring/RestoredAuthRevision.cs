using System.Buffers.Binary;
using Kv.Files.Pages;

namespace Kv.Backup;

/// <summary>Raises the auth revision in the database file of a stopped member. A member that has just started refuses
/// every JWT with a lower auth revision, so the raise ends the tokens of the history that a restore discards.</summary>
public static class RestoredAuthRevision
{
    public const string MinVariable = "KV_RESTORE_MIN_AUTH_REVISION";

    /// <returns>0 if the variable is not set.</returns>
    /// <exception cref="Kv.Primitives.CommandFailedException">The value is not a revision.</exception>
    public static long ReadMin(Func<string, string?> variable) => RestoredRevision.ReadMin(variable, MinVariable);

    /// <summary>Does nothing if the auth revision is already that high.</summary>
    public static void Raise(PageFile pages, WriteTransaction write, long min)
    {
        if ((ulong)min <= Read(pages))
            return;
        Span<byte> revision = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(revision, (ulong)min);
        write.CreateBucketIfMissing("auth"u8).Put("authRevision"u8, revision);
    }

    // A malformed revision is reported when the store is loaded.
    private static ulong Read(PageFile pages)
    {
        using ReadTransaction read = pages.BeginRead();
        if (!read.TryOpenBucket("auth"u8, out Bucket auth) || !auth.TryGet("authRevision"u8, out var stored))
            return 1;
        return stored.Length == sizeof(ulong) ? BinaryPrimitives.ReadUInt64BigEndian(stored) : ulong.MaxValue;
    }
}
