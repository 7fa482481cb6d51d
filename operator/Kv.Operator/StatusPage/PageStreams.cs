using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.AspNetCore.Http;

namespace Kv.Operator.StatusPage;

/// <summary>Streams page updates as server-sent events. A stream gets all sections first, then the changed ones at most
/// once a second. The number of streams is limited, and clients that stop reading are disconnected.</summary>
/// <param name="feed">The source of the page.</param>
/// <param name="time">The clock for delays.</param>
/// <param name="stop">Ends all streams.</param>
internal sealed class PageStreams(PageCache feed, TimeProvider time, CancellationToken stop)
{
    public const int StreamsMax = 32;

    /// <summary>The interval of keep-alive comments, which stop proxies from closing an idle stream.</summary>
    public static readonly TimeSpan KeepAlive = TimeSpan.FromSeconds(15);

    private const string RetrySeconds = "15";

    private static readonly JsonSerializerOptions Json = new() { Encoder = JavaScriptEncoder.Default };

    private int _count;

    /// <summary>How long a client may take to read what it was sent.</summary>
    public TimeSpan WriteMax { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The number of open streams.</summary>
    public int Count => Volatile.Read(ref _count);

    public async Task ServeAsync(HttpContext context)
    {
        try
        {
            if (Interlocked.Increment(ref _count) > StreamsMax)
            {
                context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
                context.Response.Headers.RetryAfter = RetrySeconds;
                return;
            }

            using var ends = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, stop);
            context.Response.ContentType = "text/event-stream";
            await StreamEventsAsync(context, ends.Token);
        }
        catch (OperationCanceledException)
        {
            // The client disconnected or was dropped, or the process is stopping.
        }
        finally
        {
            Interlocked.Decrement(ref _count);
        }
    }

    private async Task StreamEventsAsync(HttpContext context, CancellationToken cancellationToken)
    {
        var reported = new Dictionary<string, string>();
        while (true)
        {
            PageCache.RenderedPage look = feed.Read();
            await WriteAsync(context, MessageOf(look.View, reported), cancellationToken);
            await Task.Delay(PageCache.Pause, time, cancellationToken);
            using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            await Task.WhenAny(look.Changed, Task.Delay(KeepAlive, time, waiting.Token));
            await waiting.CancelAsync();
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    private async Task WriteAsync(HttpContext context, string message, CancellationToken cancellationToken)
    {
        using var limit = new CancellationTokenSource(WriteMax, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        try
        {
            await context.Response.WriteAsync(message, either.Token);
            await context.Response.Body.FlushAsync(either.Token);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            context.Abort();
            throw;
        }
    }

    /// <summary>Builds an event with the sections that changed since the last one, or an SSE comment if none did.
    /// </summary>
    private static string MessageOf(PageView view, Dictionary<string, string> reported)
    {
        PageView.Part[] changed = [.. view.Parts.Where(part => reported.GetValueOrDefault(part.Id) != part.Hash)];
        if (changed.Length == 0 && reported.Count == view.Parts.Count)
            return ":\n\n";

        reported.Clear();
        foreach (PageView.Part part in view.Parts)
            reported[part.Id] = part.Hash;

        // Compact JSON contains no line breaks, which would end the event.
        string json = JsonSerializer.Serialize(
            new
            {
                order = view.Parts.Select(part => part.Id),
                changed = changed.Select(part => part.Element.ToString()),
            },
            Json);
        return $"event: parts\ndata: {json}\n\n";
    }
}
