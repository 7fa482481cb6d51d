namespace Kv.Node.Tests.Store;

/// <summary>Orders keys bytewise. A prefix sorts before any longer key.</summary>
internal sealed class BytesOrder : IComparer<byte[]>
{
    public int Compare(byte[]? left, byte[]? right) => left.AsSpan().SequenceCompareTo(right);
}
