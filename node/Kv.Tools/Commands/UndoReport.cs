using System.Text.Json.Nodes;
using Google.Protobuf;
using Kv.Backup;
using Kv.Ctl.Parsing;
using Kv.Primitives;

namespace Kv.Tools.Commands;

/// <summary>Prints the result of <c>archive undo</c>, as text or as lines of JSON. The kubectl plugin parses the JSON.
/// <code>
/// {"point":{"timeline":1,"revision":7,...}}
/// {"action":"create","key":"/a/1"}                         the key is escaped as in the text, without the quotes
/// {"comparedRevision":9,"written":false,"counts":{"create":1}}
/// </code></summary>
internal sealed class UndoReport(TextWriter output, string? format)
{
    /// <summary>The environment variable that selects the format. It is not a flag, because earlier releases would
    /// reject an unknown flag.</summary>
    public const string FormatVariable = "KV_UNDO_OUTPUT";

    private readonly SortedDictionary<UndoAction, long> _counts = [];

    private readonly bool _isJson = format switch
    {
        null or "" or "text" => false,
        "json" => true,
        _ => throw new CommandFailedException($"{FormatVariable} must be text or json, not '{format}'"),
    };

    public bool HasConflicts => _counts.ContainsKey(UndoAction.Conflict) || _counts.ContainsKey(UndoAction.TooLarge);

    public void Begin(RestorePoint point) =>
        output.WriteLine(_isJson ? $"{{\"point\":{SnapshotJson.Of(point)}}}" : $"# back to {SnapshotJson.Of(point)}");

    public void Add(UndoAction action, ByteString key)
    {
        _counts[action] = _counts.GetValueOrDefault(action) + 1;
        string quoted = GoString.Quote(key.ToText());
        output.WriteLine(_isJson
            ? new JsonObject { ["action"] = WordOf(action), ["key"] = quoted[1..^1] }.ToJsonString()
            : $"{WordOf(action)} {quoted}");
    }

    /// <param name="revision">The revision of the cluster that was compared.</param>
    public void End(long revision, bool isWritten)
    {
        if (_isJson)
        {
            var counts = new JsonObject();
            foreach ((UndoAction action, long count) in _counts)
                counts[WordOf(action)] = count;
            var end = new JsonObject { ["comparedRevision"] = revision, ["written"] = isWritten, ["counts"] = counts };
            output.WriteLine(end.ToJsonString());
            return;
        }

        string summary = _counts.Count == 0
            ? "no key differs"
            : string.Join(", ", _counts.Select(each => $"{each.Value} {WordOf(each.Key)}"));
        output.WriteLine(isWritten
            ? $"# done: {summary}"
            : $"# {summary}. Nothing was written. To write it, add --apply={revision}");
    }

    private static string WordOf(UndoAction action) => action switch
    {
        UndoAction.Create => "create",
        UndoAction.Update => "update",
        UndoAction.Delete => "delete",
        UndoAction.KeepNew => "keep-new",
        UndoAction.LeaseEnded => "lease-ended",
        UndoAction.TooLarge => "too-large",
        _ => "conflict",
    };
}
