namespace Kv.Raft;

/// <summary>An etcd member ID. Zero means no member.</summary>
public readonly record struct NodeId(ulong Value) : IComparable<NodeId>
{
    public static NodeId None => default;

    public int CompareTo(NodeId other) => Value.CompareTo(other.Value);

    public static bool operator <(NodeId left, NodeId right) => left.Value < right.Value;

    public static bool operator >(NodeId left, NodeId right) => left.Value > right.Value;

    public static bool operator <=(NodeId left, NodeId right) => left.Value <= right.Value;

    public static bool operator >=(NodeId left, NodeId right) => left.Value >= right.Value;

    /// <summary>Formats the ID as etcd does: hexadecimal without leading zeros.</summary>
    public override string ToString() => $"{Value:x}";
}
