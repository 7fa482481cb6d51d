namespace Kv.Store.Leases;

/// <summary>Checks a caller's permission for a key, or for a range if <paramref name="rangeEnd"/> is not empty.
/// </summary>
public delegate KvError KeyCheck(ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd);
