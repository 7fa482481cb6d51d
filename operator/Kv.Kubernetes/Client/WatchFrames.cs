using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes.Json;

namespace Kv.Kubernetes.Client;

/// <summary>Reads a watch response, which has one JSON object of any length per line.
/// <code>
/// {"type":"ADDED","object":{...}}\n
/// {"type":"BOOKMARK","object":{"metadata":{"resourceVersion":"12746"}}}\n
/// {"type":"ERROR","object":{"kind":"Status","code":410,"reason":"Expired"}}\n
/// </code></summary>
internal static class WatchFrames
{
    /// <summary>The longest line that is accepted from a watch. It is far above etcd's limit on the size of an
    /// object.</summary>
    private const int FrameBytesMax = 64 << 20;

    /// <summary>Reads the events of a watch response until the server ends the watch.</summary>
    /// <param name="idle">The timeout for each read.</param>
    /// <param name="onUnreadable">Called for objects that cannot be deserialized. If null, such an object ends the
    /// watch.</param>
    /// <exception cref="KubernetesException">The server ended the watch with an error.</exception>
    /// <exception cref="IOException">The connection broke, or the response is not a watch stream.</exception>
    public static async IAsyncEnumerable<(WatchEventType Type, T Entity)> ReadAsync<T>(
        Stream stream,
        string request,
        IdleTimeout idle,
        Action<UnreadableObject>? onUnreadable,
        [EnumeratorCancellation] CancellationToken cancellationToken)
        where T : class
    {
        var pipe = PipeReader.Create(stream, new StreamPipeReaderOptions(bufferSize: 16 * 1024, leaveOpen: true));
        try
        {
            for (bool isOver = false; !isOver;)
            {
                var read = await idle.WatchAsync(pipe, cancellationToken);
                var left = read.Buffer;
                isOver = read.IsCompleted;
                while (TryTakeLine(ref left, isOver, out var line))
                {
                    if (Parse<T>(line, request, onUnreadable) is { } happened)
                        yield return happened;
                }

                if (left.Length > FrameBytesMax)
                    throw new IOException($"{request}: a watch event is larger than {FrameBytesMax} bytes.");
                pipe.AdvanceTo(left.Start, left.End);
            }
        }
        finally
        {
            await pipe.CompleteAsync();
        }
    }

    private static bool TryTakeLine(ref ReadOnlySequence<byte> left, bool isOver, out ReadOnlySequence<byte> line)
    {
        if (left.PositionOf((byte)'\n') is { } end)
        {
            line = left.Slice(0, end);
            left = left.Slice(left.GetPosition(1, end));
            return true;
        }

        // A last line without a newline may be complete or truncated; parsing it shows which.
        line = left;
        if (isOver)
            left = left.Slice(left.End);
        return isOver && line.Length > 0;
    }

    /// <summary>Parses one line of a watch into an event. Returns null for an empty line, and for an object that cannot
    /// be deserialized.</summary>
    private static (WatchEventType, T)? Parse<T>(
        ReadOnlySequence<byte> line, string request, Action<UnreadableObject>? onUnreadable)
        where T : class
    {
        try
        {
            if (!TryFindParts(line, out string? type, out var body))
                return null;

            return type switch
            {
                "ADDED" => Change<T>(WatchEventType.Added, body, onUnreadable),
                "MODIFIED" => Change<T>(WatchEventType.Modified, body, onUnreadable),
                "DELETED" => Change<T>(WatchEventType.Deleted, body, onUnreadable),
                "BOOKMARK" => (WatchEventType.Bookmark, Read<T>(body)),
                "ERROR" => throw new KubernetesException(Read<V1Status>(body), request),
                _ => throw new IOException($"{request}: a watch event has the unknown type '{type}'."),
            };
        }
        catch (JsonException exception)
        {
            throw new IOException($"{request}: a watch event is truncated or invalid: {exception.Message}", exception);
        }
    }

    private static (WatchEventType, T)? Change<T>(
        WatchEventType type, ReadOnlySequence<byte> body, Action<UnreadableObject>? onUnreadable)
        where T : class
    {
        if (onUnreadable is null)
            return (type, Read<T>(body));

        var item = Read<ReadableItem<T>>(body);
        if (item.Failure is { } failure)
            onUnreadable(failure with { Type = type });
        return item.Entity is { } entity ? (type, entity) : null;
    }

    /// <summary>Finds the event's type and its object within one line of a watch. Returns false if the line is
    /// empty.</summary>
    private static bool TryFindParts(
        ReadOnlySequence<byte> line,
        [NotNullWhen(true)] out string? type,
        out ReadOnlySequence<byte> body)
    {
        type = null;
        body = default;
        var reader = new Utf8JsonReader(line, new JsonReaderOptions { MaxDepth = KubernetesJson.Options.MaxDepth });
        if (line.Length == 0 || !reader.Read())
            return false;
        if (reader.TokenType != JsonTokenType.StartObject)
            throw new JsonException("expected a JSON object");

        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            bool isType = reader.ValueTextEquals("type"u8);
            bool isObject = reader.ValueTextEquals("object"u8);
            reader.Read();
            long start = reader.TokenStartIndex;
            if (isType)
                type = reader.GetString();
            reader.Skip();
            if (isObject)
                body = line.Slice(start, reader.BytesConsumed - start);
        }

        if (type is null || body.Length == 0)
            throw new JsonException("the field 'type' or 'object' is missing");
        return true;
    }

    private static T Read<T>(ReadOnlySequence<byte> body)
    {
        var reader = new Utf8JsonReader(body, new JsonReaderOptions { MaxDepth = KubernetesJson.Options.MaxDepth });
        return JsonSerializer.Deserialize<T>(ref reader, KubernetesJson.Options) ?? throw new JsonException("null");
    }
}
