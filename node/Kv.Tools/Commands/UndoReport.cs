using System.Text.Json;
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
/// {"kind":"secrets","objects":{"create":1},"text":"..."}   for a namespace, each line has its text for a person
/// {"comparedRevision":9,"written":false,"counts":{"create":1}}
/// </code></summary>
internal sealed class UndoReport(TextWriter output, string? format)
{
    /// <summary>The environment variable that selects the format. It is not a flag, because earlier releases would
    /// reject an unknown flag.</summary>
    public const string FormatVariable = "KV_UNDO_OUTPUT";

    private const int NotesMax = 10;

    private readonly SortedDictionary<UndoAction, long> _counts = [];

    private readonly bool _isJson = format switch
    {
        null or "" or "text" => false,
        "json" => true,
        _ => throw new CommandFailedException($"{FormatVariable} must be text or json, not '{format}'"),
    };

    public bool HasConflicts =>
        _counts.Keys.Any(each => each is UndoAction.Conflict or UndoAction.TooLarge or UndoAction.Vanished);

    public bool HasKeys => _counts.Count > 0;

    public void Note(string text) => Print([], _isJson ? text : $"# {text}");

    public void Begin(RestorePoint point) =>
        output.WriteLine(_isJson ? $"{{\"point\":{SnapshotJson.Of(point)}}}" : $"# back to {SnapshotJson.Of(point)}");

    public void Add(UndoAction action, ByteString key) => Add(action, key, note: null);

    /// <summary>Prints the key of each object, but only counts those that are left to Kubernetes.</summary>
    public void Add(IEnumerable<LostObject> objects)
    {
        // What needs attention comes last, where a long listing leaves it on the screen.
        foreach (LostObject lost in objects.OrderBy(each => each.Note is not null))
            Add(lost.Fate, lost.Key, lost.Note);
    }

    /// <summary>Prints the objects of a namespace: a line for each kind, and one for each object that has a note.
    /// </summary>
    /// <param name="namesAll">Whether every object gets a line.</param>
    public void Add(ControlPlane plane, IReadOnlyList<LostObject> objects, bool namesAll)
    {
        Print(new JsonObject { ["prefix"] = plane.Prefix }, $"In the control plane with the prefix {plane.Prefix}:");
        int width = objects.Max(each => each.Kind.Length);
        foreach (IGrouping<string, LostObject> kind in objects.GroupBy(each => each.Kind))
        {
            SortedDictionary<UndoAction, long> counts = [];
            foreach (LostObject lost in kind)
            {
                counts[lost.Fate] = counts.GetValueOrDefault(lost.Fate) + 1;
                _counts[lost.Fate] = _counts.GetValueOrDefault(lost.Fate) + 1;
            }

            Print(
                new JsonObject { ["kind"] = kind.Key, ["objects"] = ToJson(counts) },
                $"  {kind.Key.PadRight(width)}  {ToText(counts)}");
        }

        // No later run can tell which objects have vanished, so all of them are named.
        LostObject[] named =
        [
            .. objects.Where(each => namesAll || each.Note is not null).OrderBy(each => each switch
            {
                { Fate: UndoAction.Vanished } => 0,
                { Fate: UndoAction.Conflict } => 1,
                { IsClaim: true } => 2,
                _ => 3,
            }),
        ];
        int shown = namesAll ? named.Length : NotesMax + named.Count(each => each.Fate == UndoAction.Vanished);
        foreach (LostObject lost in named.Take(shown))
        {
            Print(
                new JsonObject { ["object"] = $"{lost.Kind}/{lost.Name}", ["fate"] = WordOf(lost.Fate) },
                $"{WordOf(lost.Fate)} {lost.Kind}/{lost.Name}{(lost.Note is null ? "" : $": {lost.Note}")}");
        }

        if (named.Length > shown)
            Print([], $"and {named.Length - shown} more; --verbose names each object");
    }

    /// <param name="revision">The revision of the cluster that was compared.</param>
    public void End(long revision, bool isWritten)
    {
        if (_isJson)
        {
            JsonObject counts = ToJson(_counts);
            var end = new JsonObject { ["comparedRevision"] = revision, ["written"] = isWritten, ["counts"] = counts };
            output.WriteLine(end.ToJsonString());
            return;
        }

        string summary = ToText(_counts);
        output.WriteLine(isWritten
            ? $"# done: {summary}"
            : $"# {summary}. Nothing was written. To write it, add --apply={revision}");
    }

    private static string WordOf(UndoAction action) =>
        JsonNamingPolicy.KebabCaseLower.ConvertName(action.ToString());

    private static string ToText(SortedDictionary<UndoAction, long> counts) => counts.Count == 0
        ? "no key differs"
        : string.Join(", ", counts.Select(each => $"{each.Value} {WordOf(each.Key)}"));

    private static JsonObject ToJson(SortedDictionary<UndoAction, long> counts) =>
        [.. counts.Select(each => KeyValuePair.Create(WordOf(each.Key), (JsonNode?)each.Value))];

    private void Add(UndoAction action, ByteString key, string? note)
    {
        _counts[action] = _counts.GetValueOrDefault(action) + 1;
        if (action is UndoAction.Left or UndoAction.Present)
            return;
        string quoted = GoString.Quote(key.ToText());
        var facts = new JsonObject { ["action"] = WordOf(action), ["key"] = quoted[1..^1] };
        string? escaped = note is null ? null : GoString.Quote(note)[1..^1];
        if (escaped is not null)
            facts["note"] = escaped;
        output.WriteLine(_isJson ? facts.ToJsonString() : $"{WordOf(action)} {quoted}{escaped?.Insert(0, ": ")}");
    }

    // Any client of the store can choose the names, so control characters are escaped.
    private void Print(JsonObject facts, string text)
    {
        string escaped = GoString.Quote(text)[1..^1];
        facts["text"] = escaped;
        output.WriteLine(_isJson ? facts.ToJsonString() : escaped);
    }
}
