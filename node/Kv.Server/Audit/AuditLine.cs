using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using Kv.Ctl.Parsing;

namespace Kv.Server.Audit;

/// <summary>Builds one line of the audit log. Each thread reuses one instance. Texts and keys that come from a client
/// are truncated.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The writer holds nothing but managed memory.")]
internal sealed class AuditLine
{
    public const int TextLengthMax = 1024;

    private const int KeptBytesMax = 16 * 1024;

    private static readonly JsonWriterOptions Options =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true };

    [ThreadStatic]
    private static AuditLine? _ofThread;

    private readonly ArrayBufferWriter<byte> _bytes = new();

    private AuditLine() => Json = new Utf8JsonWriter(_bytes, Options);

    public Utf8JsonWriter Json { get; }

    public static AuditLine Begin()
    {
        AuditLine line = _ofThread is { _bytes.Capacity: <= KeptBytesMax } kept ? kept : _ofThread = new AuditLine();
        line.Json.Reset();
        line._bytes.ResetWrittenCount();
        line.Json.WriteStartObject();
        return line;
    }

    /// <summary>The bytes are valid until the thread begins its next line.</summary>
    public ReadOnlySpan<byte> End()
    {
        Json.WriteEndObject();
        Json.Flush();
        return _bytes.WrittenSpan;
    }

    /// <summary>Adds nothing if the text is empty.</summary>
    public void Text(ReadOnlySpan<byte> name, string? text)
    {
        if (!string.IsNullOrEmpty(text))
            Json.WriteString(name, text.Length <= TextLengthMax ? text : $"{text.AsSpan(0, TextLengthMax)}...");
    }

    /// <summary>Adds a key, escaped as in a Go string. Adds nothing if it is empty.</summary>
    public void Key(ReadOnlySpan<byte> name, ReadOnlySpan<byte> key, int bytesMax = TextLengthMax)
    {
        if (key.Length > bytesMax)
            Json.WriteString(name, $"{GoString.Escape(key[..bytesMax])}...");
        else if (key.ContainsAnyExceptInRange((byte)' ', (byte)'~') || key.ContainsAny((byte)'\\', (byte)'"'))
            Json.WriteString(name, GoString.Escape(key));
        else if (!key.IsEmpty)
            Json.WriteString(name, key);
    }

    /// <summary>Adds nothing for 0.</summary>
    public void Number(ReadOnlySpan<byte> name, long number)
    {
        if (number != 0)
            Json.WriteNumber(name, number);
    }

    /// <summary>Adds the ID of a lease or a member in hexadecimal, as etcdctl prints it. Adds nothing for 0.</summary>
    public void Id(ReadOnlySpan<byte> name, long id)
    {
        if (id != 0)
            Json.WriteString(name, id.ToString("x", CultureInfo.InvariantCulture));
    }

    public void Id(ReadOnlySpan<byte> name, ulong id) => Id(name, unchecked((long)id));
}
