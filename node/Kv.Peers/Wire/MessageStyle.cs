namespace Kv.Peers.Wire;

/// <summary>The encodings of raftpb.Message and raftpb.Entry. etcd 3.5 and later read all three. They differ only in
/// how unset fields are written:
/// <code>
///            zero scalars   vote (13)   unset snapshot (9)
/// Etcd35     written        omitted     written, with zero fields
/// Etcd36     written        written     omitted
/// Etcd37     omitted        omitted     omitted
/// </code></summary>
public enum MessageStyle
{
    Etcd35,

    /// <summary>The default for sending. Both 3.5 and 3.7 must understand it, because etcd upgrades mix adjacent
    /// versions.</summary>
    Etcd36,

    Etcd37,
}
