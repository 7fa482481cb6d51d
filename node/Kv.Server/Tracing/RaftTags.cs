namespace Kv.Server.Tracing;

/// <summary>Span tags for the Raft term and index. These are the same on all members, so they correlate spans across
/// members.</summary>
internal static class RaftTags
{
    public const string Term = "kv.raft.term";
    public const string Index = "kv.raft.index";
    public const string FirstIndex = "kv.raft.first_index";
    public const string LastIndex = "kv.raft.last_index";
}
