using System.Diagnostics;
using Kv.Raft;
using Kv.Replication;

namespace Kv.Server.Tracing;

/// <summary>Creates an <c>append</c> span, tagged with the index range, for each batch written to the WAL. Each span
/// starts a new trace, because etcd's peer protocol cannot carry trace context. Used only by the log lane.</summary>
internal sealed class AppendSpans : IRaftBatchObserver
{
    private const string Name = "append";

    private Activity? _span;

    public void OnWriting(IReadOnlyList<RaftBatch> batch)
    {
        if (Spans.IsEnabled && batch.Any(raftBatch => raftBatch.Output.Entries.Count > 0))
            _span = Spans.Source.StartActivity(Name);
    }

    public void OnWritten(IReadOnlyList<RaftBatch> batch)
    {
        if (_span is not { } span)
            return;
        _span = null;
        if (span.IsAllDataRequested)
        {
            Entry[] ends = [.. batch.Select(raftBatch => raftBatch.Output.Entries)
                .Where(entries => entries.Count > 0)
                .SelectMany(entries => new[] { entries[0], entries[^1] })];
            span.SetTag(RaftTags.Term, (long)ends[^1].Term)
                .SetTag(RaftTags.FirstIndex, (long)ends[0].Index)
                .SetTag(RaftTags.LastIndex, (long)ends[^1].Index);
        }

        span.Stop();
    }
}
