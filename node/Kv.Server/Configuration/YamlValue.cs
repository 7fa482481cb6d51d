using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Kv.Server.Configuration;

/// <summary>A node of a YAML document, and the line on which it starts.</summary>
internal abstract record YamlValue(long Line)
{
    public bool IsNull => this is Text { IsPlain: true, Value: "" or "~" or "null" or "Null" or "NULL" };

    /// <param name="IsPlain">True if it has no quotes, so it may be a number, a boolean or null.</param>
    public sealed record Text(long Line, string Value, bool IsPlain) : YamlValue(Line);

    public sealed record Sequence(long Line, IReadOnlyList<YamlValue> Items) : YamlValue(Line);

    /// <param name="Pairs">In document order, with merge keys expanded. A key may repeat; the last one applies.</param>
    public sealed record Mapping(long Line, IReadOnlyList<(Text Key, YamlValue Value)> Pairs) : YamlValue(Line);
}

/// <summary>Builds the documents of a YAML text. YamlDotNet's own document model does not fit: it rejects the
/// duplicate keys that etcd accepts, ignores merge keys, and does not limit what aliases expand to.</summary>
internal sealed class YamlValueReader
{
    private const int DepthMax = 64;
    private const long SizeMax = 4_000_000;

    private readonly Scanner _scanner;
    private readonly Parser _parser;
    private readonly Dictionary<AnchorName, (YamlValue Value, long Size)> _anchors = [];

    // Nodes and characters so far. An alias counts as a copy of its anchor.
    private long _size;
    private Mark _position = Mark.Empty;

    public YamlValueReader(string yaml)
    {
        _scanner = new Scanner(new StringReader(yaml));
        _parser = new Parser(_scanner);
    }

    /// <summary>Reads the next document. Returns null if there is none.</summary>
    /// <exception cref="YamlException">The text is invalid or exceeds a limit.</exception>
    public YamlValue? Read()
    {
        try
        {
            if (!_parser.TryConsume<StreamStart>(out _))
                _parser.Consume<DocumentEnd>();
            return _parser.TryConsume<DocumentStart>(out _) ? ReadValue(depth: 0) : null;
        }
        catch (SyntaxErrorException fault) when (fault.End == Mark.Empty)
        {
            // The scanner reports some errors, such as a tab in the indentation, without a position.
            throw new YamlException(_scanner.CurrentPosition, _scanner.CurrentPosition, fault.Message);
        }
        catch (InvalidOperationException)
        {
            // The scanner throws this for some brackets that are never closed.
            throw Fault("invalid YAML; check that every '[' and '{' is closed");
        }
        catch (Exception fault) when (fault is ArgumentException or OverflowException or FormatException)
        {
            // The scanner passes on what converting an escape sequence or a number throws.
            throw Fault($"invalid YAML: {fault.Message}");
        }
    }

    private YamlValue ReadValue(int depth)
    {
        ParsingEvent start = _parser.Consume<ParsingEvent>();
        _position = start.Start;
        if (depth > DepthMax)
            throw Fault($"values are nested more than {DepthMax} levels deep");
        if (start is AnchorAlias alias)
            return Resolve(alias.Value);

        long sizeBefore = _size;
        Grow(1 + ((start as Scalar)?.Value.Length ?? 0));
        long line = start.Start.Line;
        YamlValue value = start switch
        {
            Scalar scalar when scalar.Value.Contains('\0') => throw Fault("a value must not contain a NUL character"),
            Scalar scalar => new YamlValue.Text(line, scalar.Value, scalar.Style == ScalarStyle.Plain),
            SequenceStart => new YamlValue.Sequence(line, ReadItems(depth + 1)),
            MappingStart => new YamlValue.Mapping(line, ReadPairs(depth + 1)),
            _ => throw Fault("expected a value"),
        };
        if (start is NodeEvent { Anchor.IsEmpty: false } node)
            _anchors[node.Anchor] = (value, _size - sizeBefore);
        return value;
    }

    private YamlValue Resolve(AnchorName name)
    {
        if (!_anchors.TryGetValue(name, out (YamlValue Value, long Size) anchor))
            throw Fault($"the alias *{name} does not refer to an earlier value");
        Grow(anchor.Size);
        return anchor.Value;
    }

    private List<YamlValue> ReadItems(int depth)
    {
        var items = new List<YamlValue>();
        while (!_parser.TryConsume<SequenceEnd>(out _))
            items.Add(ReadValue(depth));
        return items;
    }

    private List<(YamlValue.Text, YamlValue)> ReadPairs(int depth)
    {
        var pairs = new List<(YamlValue.Text, YamlValue)>();
        while (!_parser.TryConsume<MappingEnd>(out _))
        {
            if (ReadValue(depth) is not YamlValue.Text key)
                throw Fault("a key must not be a list or a mapping");
            YamlValue value = ReadValue(depth);
            if (key is not { IsPlain: true, Value: "<<" })
            {
                pairs.Add((key, value));
                continue;
            }

            // If several mappings are merged, the first has priority.
            foreach (YamlValue merged in value is YamlValue.Sequence list ? list.Items.Reverse() : [value])
                pairs.AddRange((merged as YamlValue.Mapping)?.Pairs ?? throw Fault("'<<' can only merge mappings"));
        }

        return pairs;
    }

    private void Grow(long size)
    {
        _size += size;
        if (_size > SizeMax)
            throw Fault($"with its aliases expanded, the file has more than {SizeMax} characters");
    }

    private YamlException Fault(string message) => new(_position, _position, message);
}
