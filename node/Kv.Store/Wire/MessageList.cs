using Kv.Wire;

namespace Kv.Store;

/// <summary>Enumerates the messages of a repeated field in place. It stops silently at malformed input, so validate the
/// enclosing message separately.</summary>
public ref struct MessageList
{
    private readonly int _field;
    private ProtoReader _reader;

    internal MessageList(ReadOnlySpan<byte> message, int field)
    {
        _reader = new ProtoReader(message);
        _field = field;
        Current = default;
    }

    public ReadOnlySpan<byte> Current { get; private set; }

    public readonly MessageList GetEnumerator() => this;

    public bool MoveNext()
    {
        while (_reader.MoveNext())
        {
            if (_reader.Field == _field)
            {
                Current = _reader.Span();
                return !_reader.IsMalformed;
            }
        }

        return false;
    }
}
