using Etcdserverpb;
using Google.Protobuf;
using Kv.Ctl.Formats;
using Kv.Ctl.Parsing;
using Kv.Ctl.Terminals;

namespace Kv.Ctl.Output;

/// <summary>The result for one endpoint, in each format that endpoint commands support.</summary>
internal sealed record EndpointRow(object[] Cells, Func<JsonWriter, JsonWriter> Json, FieldsPart Fields);

/// <summary>Prints responses in the format selected by <c>--write-out</c>.</summary>
internal sealed class Printer(Terminal terminal, string format, bool isHex)
{
    public static readonly string[] Formats = ["simple", "json", "fields", "protobuf", "table"];

    public string Format { get; } = Formats.Contains(format)
        ? format
        : throw new CommandException(ExitCode.BadFeature, "unsupported output format");

    public bool IsSimple => Format == "simple";

    public bool OmitsKeys { get; set; }

    /// <param name="simple">The lines to print in the simple format.</param>
    public void Print(IMessage response, params IEnumerable<string> simple)
    {
        if (IsSimple)
            terminal.WriteLines(simple);
        else if (Format == "json")
            PrintJson(json => json.Object(response, (json, response) => JsonFormat.Response(json, response, isHex)));
        else if (Format == "protobuf")
            terminal.Print(output => ToProtobuf(response).WriteTo(output));
        else if (Format == "fields" && FieldsFormat.Of(response) is { } fields)
            PrintFields(fields);
        else
            throw Unsupported();
    }

    /// <summary>Prints the response to a get, put, del, txn or watch.</summary>
    public void PrintKeys(IMessage response)
    {
        if (IsSimple)
            terminal.Print(output => new SimpleFormat(output, isHex, OmitsKeys).Write(response));
        else
            Print(response);
    }

    public void PrintEndpoints(string[] titles, IReadOnlyList<EndpointRow> rows)
    {
        if (Format == "json")
            PrintJson(json => rows.Count == 0 ? json.Null() : json.Objects(rows, (json, row) => row.Json(json)));
        else if (Format == "fields")
            PrintFields(fields => fields.Each(rows, (fields, row) => row.Fields(fields).Line()));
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

    private void PrintJson(Func<JsonWriter, JsonWriter> value) => terminal.Print(output =>
    {
        value(new JsonWriter(output));
        output.EndLine();
    });

    private void PrintFields(FieldsPart fields) => terminal.Print(output => fields(new FieldsWriter(output, isHex)));

    private CommandException Unsupported() => new(ExitCode.BadFeature, $"{Format} not supported as output format");
}
