using Kv.Memory;

namespace Kv.Store;

/// <summary>An encoded response that refers to its rows instead of copying them. It pins the database's pages until it
/// is disposed.</summary>
public interface IStoreResponse : IByteSource, IDisposable
{
    /// <summary>The size of the encoded message.</summary>
    long EncodedBytes { get; }

    /// <summary>Prepares for a long wait: releases the uncommitted rows that the response does not refer to.</summary>
    /// <returns>The memory that the response still holds.</returns>
    long Shrink();
}
