using Google.Protobuf;
using Kv.Ctl.Formats;
using Kv.Ctl.Parsing;

namespace Kv.Ctl.Output;

/// <summary>Writes the lines of <c>-w fields</c>, which have the form <c>"Name" : value</c>.</summary>
internal sealed class FieldsWriter(TextOutput output, bool isHex)
{
    public FieldsWriter Field(string name, long value) => End(Begin(name).Append(value));

    public FieldsWriter Field(string name, ulong value) => End(Begin(name).Append(value));

    public FieldsWriter Field(string name, object value) => End(Begin(name).Append(Responses.Show(value)));

    public FieldsWriter Quoted(string name, string value) => Quoted(name, value.ToBytes());

    public FieldsWriter Quoted(string name, ByteString value)
    {
        GoString.WriteEscaped(value.Span, Begin(name).Append("\""u8));
        return End(output.Append("\""u8));
    }

    public FieldsWriter Id(string name, ulong id) => isHex ? Field(name, $"{id:x}") : Field(name, id);

    public FieldsWriter LeaseId(string name, long id) => isHex ? Field(name, GoNumber.ToLeaseId(id)) : Field(name, id);

    public FieldsWriter Line(string text = "") => End(output.Append(text));

    public FieldsWriter Each<T>(IEnumerable<T> items, Func<FieldsWriter, T, FieldsWriter> write)
    {
        foreach (T item in items)
            write(this, item);
        return this;
    }

    private TextOutput Begin(string name) => output.Append("\""u8).Append(name).Append("\" : "u8);

    private FieldsWriter End(TextOutput line)
    {
        line.EndLine();
        return this;
    }
}
