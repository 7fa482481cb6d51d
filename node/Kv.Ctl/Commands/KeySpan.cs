using Google.Protobuf;
using Kv.Ctl.Parsing;

namespace Kv.Ctl.Commands;

/// <summary>The keys in [Key, End). An empty end selects one key, and a zero byte means no upper bound.</summary>
internal sealed record KeySpan(ByteString Key, ByteString End)
{
    public static readonly Flag
        Prefix = new("prefix", FlagKind.Switch, "select all keys that start with the key"),
        FromKey = new("from-key", FlagKind.Switch, "select the key and all keys that sort after it");

    public static readonly ByteString Unbounded = ByteString.CopyFrom(0);

    public static KeySpan OfPrefix(ByteString prefix)
    {
        byte[] end = prefix.Span.TrimEnd(byte.MaxValue).ToArray();
        if (end.Length == 0)
            return From(prefix);
        end[^1]++;
        return new KeySpan(prefix, ByteString.CopyFrom(end));
    }

    /// <param name="words">The key, and optionally the end of the range.</param>
    public static KeySpan Of(string[] words, Arguments flags)
    {
        ByteString key = words[0].ToBytes();
        if (flags.IsOn(Prefix))
            return OfPrefix(key);
        return flags.IsOn(FromKey) ? From(key) : new(key, words.Length > 1 ? words[1].ToBytes() : ByteString.Empty);
    }

    private static KeySpan From(ByteString key) => new(key.IsEmpty ? Unbounded : key, Unbounded);
}
