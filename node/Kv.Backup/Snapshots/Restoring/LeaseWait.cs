using Google.Protobuf;
using Kv.Files;
using Kv.Files.Pages;
using Kv.Store.Leases;

namespace Kv.Backup;

/// <summary>Lets the leases in a stopped member's database wait for clients that have to move to a new cluster. The
/// wait is stored as a checkpoint above the lease's TTL; see <see cref="LeaseCheckpoint"/>.</summary>
internal static class LeaseWait
{
    public static void Write(PageFile pages, WriteTransaction write, long seconds)
    {
        using ReadTransaction read = pages.BeginRead();
        if (!read.TryOpenBucket("lease"u8, out Bucket stored))
            return;
        WriteBucket leases = write.CreateBucketIfMissing("lease"u8);
        Cursor rows = stored.OpenCursor();
        for (bool isThere = rows.SeekFirst(); isThere; isThere = rows.Next())
        {
            // A longer lease gets its full TTL. Its checkpoint names a term that the new cluster may reach too.
            Leasepb.Lease lease = Parse(rows.Value);
            long remaining = lease.TTL < seconds ? seconds : 0;
            if (remaining == lease.RemainingTTL)
                continue;
            lease.RemainingTTL = remaining;
            leases.Put(rows.Key, lease.ToByteArray());
        }
    }

    private static Leasepb.Lease Parse(ReadOnlySpan<byte> row)
    {
        try
        {
            return Leasepb.Lease.Parser.ParseUntrusted(row);
        }
        catch (InvalidProtocolBufferException)
        {
            throw new CorruptDataException(DamagedPart.Other, "the snapshot", "a lease cannot be read");
        }
    }
}
