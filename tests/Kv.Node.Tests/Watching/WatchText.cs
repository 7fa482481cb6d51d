using System.Text;
using Etcdserverpb;
using Mvccpb;

namespace Kv.Node.Tests.Watching;

/// <summary>Responses as lines of a transcript: <c>A 3 @7 put k=v (created 5, version 2, was u)</c> is an event at
/// revision 7 for watcher 3 of stream A.</summary>
internal static class WatchText
{
    public static string Describe(string stream, WatchResponse response)
    {
        var line = new StringBuilder($"{stream} {response.WatchId} @{response.Header.Revision}");
        if (response.Created)
            line.Append(" created");
        if (response.Canceled)
            line.Append(" canceled");
        if (response.CompactRevision != 0)
            line.Append(" compacted below ").Append(response.CompactRevision);
        if (response.CancelReason.Length > 0)
            line.Append(": ").Append(response.CancelReason);
        if (response.Fragment)
            line.Append(" fragment");
        foreach (Event change in response.Events)
            line.Append(' ').Append(Describe(change));
        if (response.Events.Count == 0 && !response.Created && !response.Canceled)
            line.Append(" progress");
        return line.Append('\n').ToString();
    }

    private static string Describe(Event change)
    {
        string was = change.PrevKv is null ? "" : $", was {Value(change.PrevKv)}";
        return change.Type == Event.Types.EventType.Delete
            ? $"[{change.Kv.ModRevision} delete {change.Kv.Key.ToStringUtf8()}{was}]"
            : $"[{change.Kv.ModRevision} put {change.Kv.Key.ToStringUtf8()}={Value(change.Kv)}{was}]";
    }

    // Long values repeat one letter, and are abbreviated as in "v*100".
    private static string Value(KeyValue keyValue)
    {
        string value = keyValue.Value.ToStringUtf8();
        return value.Length > 20 ? $"{value[0]}*{value.Length}" : value;
    }
}
