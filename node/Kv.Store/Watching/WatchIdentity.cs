namespace Kv.Store.Watching;

/// <summary>The fields of a watch response's header other than the revision. The thread that writes a response reads
/// the term at that time.</summary>
public sealed record WatchIdentity(ulong ClusterId, ulong MemberId, Func<ulong> RaftTerm);
