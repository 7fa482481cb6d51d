using Kv.Store;

namespace Kv.Server.Audit;

/// <summary>A request to the KV service and its outcome. A raw handler attaches it to its call for the audit log.
/// </summary>
/// <param name="Body">The encoded request, which may be invalid.</param>
internal sealed record KvRequest(RequestOpKind Kind, ReadOnlyMemory<byte> Body)
{
    public bool IsReadOnly { get; set; } = Kind == RequestOpKind.Range;

    /// <summary>The store's revision after the request was applied; 0 if that is not known.</summary>
    public long Revision { get; set; }

    /// <summary>The branches that a transaction took; null if that is not known.</summary>
    public IReadOnlyList<bool>? TxnPath { get; set; }
}
