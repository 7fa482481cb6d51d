namespace Kv.Files.Log;

/// <summary>A request to keep more of a WAL than its member needs. At either limit, the oldest segments go.</summary>
/// <param name="Index">The first entry to keep.</param>
/// <param name="BytesMax">The limit on the additional segments.</param>
/// <param name="RoomBytes">How much more the disk can spare; negative if it is already too full.</param>
public sealed record HeldLog(ulong Index, long BytesMax, long RoomBytes);
