using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.AspNetCore.Http;

namespace Kv.Operator.StatusPage;

/// <summary>Streams updates of the status page as server-sent events. A stream first gets all sections of the page, and
/// then the sections that have changed, at most once a second. The number of streams is limited, and clients that stop
/// reading are disconnected.</summary>
/// <param name="feed">The cache that supplies the status page's current HTML.</param>
/// <param name="time">The clock for delays.</param>
/// <param name="stop">A token whose cancellation ends all streams.</param>
internal sealed class PageStreams(PageCache feed, TimeProvider time, CancellationToken stop)
{
    public const int StreamsMax = 32;

    /// <summary>The time after which an idle stream gets an event, so that the page can tell a quiet operator from a
    /// dead connection. It must be well below <see cref="PageView.SilenceMax"/>.</summary>
    public static readonly TimeSpan KeepAlive = TimeSpan.FromSeconds(4);

    private const string RetrySeconds = "15";

    private static readonly JsonSerializerOptions Json = new() { Encoder = JavaScriptEncoder.Default };

    private int _count;

    /// <summary>How long a write to a client may take. A client that does not read the data within this time is
    /// disconnected.</summary>
    public TimeSpan WriteMax { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The number of open event streams, which update the status page in browsers.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>Serves one browser's stream of updates to the status page, as server-sent events, until the browser
    /// leaves or the operator stops. If too many streams are open, the answer is 503.</summary>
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

            using var streamEnd = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, stop);
            context.Response.ContentType = "text/event-stream";
            await StreamEventsAsync(context, streamEnd.Token);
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

    /// <summary>Sends the changed sections of the status page to one browser, at most once a second, until the token is
    /// canceled. If nothing changes, a keep-alive event is sent from time to time.</summary>
    private async Task StreamEventsAsync(HttpContext context, CancellationToken cancellationToken)
    {
        var sentHashes = new Dictionary<string, string>();
        while (true)
        {
            PageCache.RenderedPage page = feed.Read();
            await WriteAsync(context, MessageOf(page.View, sentHashes), cancellationToken);
            await Task.Delay(PageCache.Pause, time, cancellationToken);
            using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            await Task.WhenAny(page.Changed, Task.Delay(KeepAlive, time, waiting.Token));
            await waiting.CancelAsync();
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Sends one server-sent event to a browser. If the browser does not take it in time, the connection is
    /// aborted, so that a stalled client cannot hold one of the limited streams.</summary>
    private async Task WriteAsync(HttpContext context, string message, CancellationToken cancellationToken)
    {
        using var limit = new CancellationTokenSource(WriteMax, time);
        using var writeEnd = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        try
        {
            await context.Response.WriteAsync(message, writeEnd.Token);
            await context.Response.Body.FlushAsync(writeEnd.Token);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            context.Abort();
            throw;
        }
    }

    /// <summary>Builds a server-sent event with the status page's sections that have changed since the stream's last
    /// event, and records their hashes in <paramref name="sentHashes"/>. If nothing has changed, returns a
    /// keep-alive event.</summary>
    private static string MessageOf(PageView view, Dictionary<string, string> sentHashes)
    {
        // An operator that is still loading sends only a comment, which scripts do not see. An open page therefore
        // keeps its clusters, and its notice that they may be out of date.
        if (!view.IsComplete)
            return ":\n\n";

        PageView.Part[] changed = [.. view.Parts.Where(part => sentHashes.GetValueOrDefault(part.Id) != part.Hash)];
        if (changed.Length == 0 && sentHashes.Count == view.Parts.Count)
            return "event: alive\ndata:\n\n";

        sentHashes.Clear();
        foreach (PageView.Part part in view.Parts)
            sentHashes[part.Id] = part.Hash;

        // The JSON is not indented, because a line break would end the data field of the server-sent event.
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
