using System.Buffers;
using System.Collections;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Kv.Primitives;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Logging;

/// <summary>A log event before formatting.</summary>
internal readonly record struct LogEvent(
    DateTimeOffset Time,
    LogLevel Level,
    string Caller,
    string Message,
    IReadOnlyList<KeyValuePair<string, object?>> Fields,
    Exception? Exception);

/// <summary>Formats log lines as etcd does, so existing log collectors can parse them.
/// <code>
/// json      {"level":"info","ts":"2026-08-20T10:00:00.123456Z","caller":"node/Started",
///            "msg":"...","key":"value"}
/// console   2026-08-20T10:00:00.123456Z TAB info TAB node/Started TAB ... TAB {"key":"value"}
/// </code>
/// Field names are parameter names in kebab case: <c>localMemberId</c> becomes <c>local-member-id</c>.</summary>
internal static class LineFormat
{
    private static readonly JsonWriterOptions Json = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static byte[] ToJson(in LogEvent logEvent)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(bytes, Json))
        {
            writer.WriteStartObject();
            writer.WriteString("level", LevelName(logEvent.Level));
            writer.WriteString("ts", Timestamp(logEvent.Time));
            writer.WriteString("caller", logEvent.Caller);
            writer.WriteString("msg", logEvent.Message);
            WriteFields(writer, logEvent);
            writer.WriteEndObject();
        }

        bytes.Write("\n"u8);
        return bytes.WrittenSpan.ToArray();
    }

    public static byte[] ToConsole(in LogEvent logEvent)
    {
        var fields = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(fields, Json))
        {
            writer.WriteStartObject();
            WriteFields(writer, logEvent);
            writer.WriteEndObject();
        }

        string head = string.Join(
            '\t', Timestamp(logEvent.Time), LevelName(logEvent.Level), logEvent.Caller, logEvent.Message);
        const int EmptyObjectLength = 2;
        return fields.WrittenCount == EmptyObjectLength
            ? Encoding.UTF8.GetBytes($"{head}\n")
            : Encoding.UTF8.GetBytes($"{head}\t{Encoding.UTF8.GetString(fields.WrittenSpan)}\n");
    }

    private static void WriteFields(Utf8JsonWriter writer, in LogEvent logEvent)
    {
        foreach ((string name, object? value) in logEvent.Fields)
        {
            if (name == "{OriginalFormat}")
                continue;
            writer.WritePropertyName(ToKebabCase(name));
            WriteValue(writer, value);
        }

        var exit = logEvent.Exception as MemberExitException;
        if (logEvent.Exception is { } fault)
        {
            writer.WriteString("error", fault.Message);
            if (logEvent.Level >= LogLevel.Error)
                writer.WriteString("stacktrace", (exit?.InnerException ?? fault).ToString());
        }

        // It comes last, because the kubelet keeps only the end of a long line.
        if (logEvent.Level == LogLevel.Critical)
            writer.WriteString("exit-reason", (exit?.Reason ?? ExitReason.Other).ToString());
    }

    private static void WriteValue(Utf8JsonWriter writer, object? value)
    {
        switch (value)
        {
            case null:
                writer.WriteNullValue();
                break;
            case bool flag:
                writer.WriteBooleanValue(flag);
                break;
            case int or long or uint or ulong or short or ushort or byte:
                writer.WriteRawValue(((IFormattable)value).ToString(null, CultureInfo.InvariantCulture));
                break;
            case TimeSpan duration:
                writer.WriteStringValue(GoDuration.Format(duration));
                break;
            case string text:
                writer.WriteStringValue(text);
                break;
            case IEnumerable list:
                writer.WriteStartArray();
                foreach (object? item in list)
                    WriteValue(writer, item);
                writer.WriteEndArray();
                break;
            default:
                writer.WriteStringValue(Convert.ToString(value, CultureInfo.InvariantCulture));
                break;
        }
    }

    /// <summary>Formats with microsecond precision, no trailing zeros, and no colon in the UTC offset.</summary>
    private static string Timestamp(DateTimeOffset time)
    {
        string local = time.ToString("yyyy-MM-ddTHH:mm:ss.FFFFFF", CultureInfo.InvariantCulture);
        return time.Offset == TimeSpan.Zero
            ? local + "Z"
            : local + time.ToString("zzz", CultureInfo.InvariantCulture).Replace(":", "");
    }

    private static string LevelName(LogLevel level) => level switch
    {
        LogLevel.Trace or LogLevel.Debug => "debug",
        LogLevel.Information => "info",
        LogLevel.Warning => "warn",
        LogLevel.Error => "error",
        _ => "fatal",
    };

    private static string ToKebabCase(string name)
    {
        var text = new StringBuilder(name.Length + 4);
        foreach ((int index, char letter) in name.Index())
        {
            if (char.IsAsciiLetterUpper(letter) && index > 0)
                text.Append('-');
            text.Append(char.ToLowerInvariant(letter));
        }

        return text.ToString();
    }
}
