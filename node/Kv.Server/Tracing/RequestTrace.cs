using System.Diagnostics;
using Kv.Replication;
using Kv.Store;

namespace Kv.Server.Tracing;

/// <summary>Traces one proposal as child spans of its call:
/// <code>
/// etcdserverpb.KV/Put            the call
/// └─ put                         from the proposal until this member knows the result
///    ├─ propose                  WAL write and replication, until the commit
///    └─ apply                    applying the entry to the store
/// </code>
/// The spans are created afterwards from recorded timestamps, so the lanes never create them.</summary>
internal sealed class RequestTrace : IProposalTrace
{
    private readonly Activity _parent;
    private readonly DateTime _begunUtc = TimeProvider.System.GetUtcNow().UtcDateTime;
    private readonly long _begunAt = Stopwatch.GetTimestamp();

    // The apply lane writes these before it completes the proposal, and they are read only afterwards.
    private long _applyingAt;
    private ulong _term;
    private ulong _index;

    private RequestTrace(Activity parent) => _parent = parent;

    /// <summary>Returns null if the call is not sampled.</summary>
    public static RequestTrace? Of(Activity? call) =>
        call is { IsAllDataRequested: true } ? new RequestTrace(call) : null;

    public void OnApplying(ulong term, ulong index)
    {
        _applyingAt = Stopwatch.GetTimestamp();
        _term = term;
        _index = index;
    }

    /// <param name="entry">The entry that was proposed.</param>
    /// <param name="appliedAt">When it was applied here; 0 if it was not.</param>
    public void End(ReadOnlySpan<byte> entry, long appliedAt, KvError error)
    {
        bool isApplied = appliedAt != 0 && _applyingAt != 0;
        DateTime end = At(isApplied ? appliedAt : Stopwatch.GetTimestamp());
        using Activity? whole = Begin(NameOf(LoggedRequest.FieldOf(entry)), _parent.Context, _begunUtc);
        if (whole is null)
            return;

        DateTime committed = isApplied ? At(_applyingAt) : end;
        using (Activity? propose = Begin("propose", whole.Context, _begunUtc))
        {
            if (isApplied)
                propose?.SetTag(RaftTags.Term, (long)_term).SetTag(RaftTags.Index, (long)_index);
            propose?.SetEndTime(committed);
        }

        if (isApplied)
        {
            using Activity? apply = Begin("apply", whole.Context, committed);
            apply?.SetEndTime(end);
        }

        if (error != KvError.None)
            whole.SetTag(Spans.Outcome, error.ToString());
        whole.SetEndTime(end);
    }

    private DateTime At(long timestamp) => _begunUtc + Stopwatch.GetElapsedTime(_begunAt, timestamp);

    private static Activity? Begin(string name, ActivityContext parent, DateTime start) =>
        Spans.Source.StartActivity(name, ActivityKind.Internal, parent, tags: null, links: null, start);

    // Common requests use etcd's span names. Other requests follow the same pattern.
    private static string NameOf(int field) => field switch
    {
        LoggedRequest.PutField => "put",
        LoggedRequest.DeleteRangeField => "delete_range",
        LoggedRequest.TxnField => "txn",
        _ => RequestNames.FieldOf(field),
    };
}
