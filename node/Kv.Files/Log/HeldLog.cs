namespace Kv.Files.Log;

/// <summary>A request to keep more WAL segments than the member needs. If either limit is reached, the oldest segments
/// are purged anyway.</summary>
/// <param name="Index">The first entry to keep.</param>
/// <param name="BytesMax">The maximum size of the additional segments.</param>
/// <param name="RoomBytes">How much more the disk can spare; negative if it is already too full.</param>
public sealed record HeldLog(ulong Index, long BytesMax, long RoomBytes);
