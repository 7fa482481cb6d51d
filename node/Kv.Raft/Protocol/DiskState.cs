namespace Kv.Raft;

/// <summary>The state of a node's disk, as its owner reports it. It affects who leads, and never safety.</summary>
public enum DiskState
{
    Healthy,

    /// <summary>The disk is close to a stall, or was recently. The node campaigns after the others, and a stalled
    /// leader does not choose it as its successor.</summary>
    Slow,

    /// <summary>A call has been blocked for seconds. The node leads only if no other node can.</summary>
    Stalled,
}
