namespace Kv.Store;

/// <summary>Visits one key and value of a bucket. The spans are valid only during the call.</summary>
public delegate void StoreVisitor(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);
