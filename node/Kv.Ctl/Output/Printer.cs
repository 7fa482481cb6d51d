using Etcdserverpb;
using Google.Protobuf;
using Kv.Ctl.Formats;
using Kv.Ctl.Parsing;
using Kv.Ctl.Terminals;
using Mvccpb;

namespace Kv.Ctl.Output;

/// <summary>The result for one endpoint, in each format that endpoint commands support.</summary>
internal sealed record EndpointRow(object[] Cells, JsonText Json, IEnumerable<string> Fields);

/// <summary>Prints responses in the format selected by <c>--write-out</c>.</summary>
internal sealed class Printer(Terminal terminal, string format, bool isHex)
{
    public static readonly string[] Formats = ["simple", "json", "fields", "protobuf", "table"];

    public string Format { get; } = Formats.Contains(format)
        ? format
        : throw new CommandException(ExitCode.BadFeature, "unsupported output format");

    public bool IsSimple => Format == "simple";

    public bool OmitsKeys { get; set; }

    public FieldsFormat Fields => new(isHex);

    /// <param name="simple">The lines to print in the simple format.</param>
    public void Print(IMessage response, params IEnumerable<string> simple)
    {
        if (IsSimple)
            terminal.WriteLines(simple);
        else if (Format == "json")
            terminal.WriteLine(JsonFormat.Of(response, isHex).ToString());
        else if (Format == "protobuf")
            terminal.Write(ToProtobuf(response).ToByteArray());
        else if (Format == "fields" && Fields.Of(response) is { } fields)
            terminal.WriteLines(fields);
        else
            throw Unsupported();
    }

    /// <summary>Prints the response to a get, put, del, txn or watch.</summary>
    public void PrintKeys(IMessage response) => Print(response, KeyLines(response));

    public void PrintEndpoints(string[] titles, IReadOnlyList<EndpointRow> rows)
    {
        if (Format == "json")
            terminal.WriteLine(rows.Count == 0 ? "null" : JsonText.Array(rows.Select(row => row.Json)));
        else if (Format == "fields")
            terminal.WriteLines(rows.SelectMany(row => row.Fields.Append("")));
        else if (!TryPrintTable(titles, rows.Select(row => row.Cells)))
            throw Unsupported();
    }

    /// <summary>Returns false unless the format is simple or table.</summary>
    public bool TryPrintTable(string[] titles, IEnumerable<object[]> rows)
    {
        if (Format is not ("simple" or "table"))
            return false;
        var table = new ResultTable(
            [.. titles.Select(title => new Column(title, title, title))],
            [.. rows.Select(row => Array.ConvertAll(row, value => new Cell(Responses.Show(value))))]);
        terminal.Write(table.Format(IsSimple ? OutputFormat.Simple : OutputFormat.Table));
        return true;
    }

    // For these lease responses etcdctl prints only the header.
    private static IMessage ToProtobuf(IMessage response) =>
        response is LeaseGrantResponse or LeaseKeepAliveResponse or LeaseTimeToLiveResponse or LeaseLeasesResponse
            ? Responses.HeaderOf(response) ?? new ResponseHeader()
            : response;

    private IEnumerable<string> KeyLines(IMessage response) => response switch
    {
        RangeResponse range => range.Kvs.SelectMany(Pair),
        PutResponse put => Pair(put.PrevKv).Prepend("OK"),
        DeleteRangeResponse delete => delete.PrevKvs.SelectMany(Pair).Prepend($"{delete.Deleted}"),
        TxnResponse txn => txn.Responses.SelectMany(each => KeyLines(Responses.Unwrap(each)).Prepend(""))
            .Prepend(txn.Succeeded ? "SUCCESS" : "FAILURE"),
        WatchResponse watch => watch.Events.SelectMany(IEnumerable<string> (change) =>
            [Responses.Show(change.Type), .. Pair(change.PrevKv), .. Pair(change.Kv)]),
        _ => throw new ArgumentException("The response has no keys.", nameof(response)),
    };

    private IEnumerable<string> Pair(KeyValue? pair)
    {
        if (pair is null)
            yield break;
        if (!OmitsKeys)
            yield return Show(pair.Key);
        yield return Show(pair.Value);
    }

    private string Show(ByteString bytes) =>
        isHex ? string.Concat(bytes.Select(each => $"\\x{each:x2}")) : bytes.ToText();

    private CommandException Unsupported() => new(ExitCode.BadFeature, $"{Format} not supported as output format");
}
