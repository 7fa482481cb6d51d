using System.Threading.Channels;
using Microsoft.AspNetCore.Http;

namespace Kv.Operator.Tests.Kubernetes;

/// <summary>A watch response that the test writes to and keeps open as needed.</summary>
internal sealed class WatchFeed
{
    private readonly Channel<(string? Text, bool Aborts)> _lines =
        Channel.CreateBounded<(string? Text, bool Aborts)>(1000);

    public Answer Answer => AnswerAsync;

    public WatchFeed Send(params string[] events)
    {
        foreach (string each in events)
            SendRaw(each + "\n");
        return this;
    }

    /// <summary>Sends raw text, which may be a partial line.</summary>
    public WatchFeed SendRaw(string text)
    {
        Assert.True(_lines.Writer.TryWrite((text, false)));
        return this;
    }

    /// <summary>Ends the watch normally, as a server does at its timeout.</summary>
    public WatchFeed End()
    {
        _lines.Writer.Complete();
        return this;
    }

    /// <summary>Aborts the connection.</summary>
    public WatchFeed Cut()
    {
        Assert.True(_lines.Writer.TryWrite((null, true)));
        return this;
    }

    private async Task AnswerAsync(HttpContext context)
    {
        context.Response.ContentType = "application/json";
        await context.Response.StartAsync();
        await context.Response.Body.FlushAsync(); // send the headers before the first event
        using var either = CancellationTokenSource.CreateLinkedTokenSource(
            context.RequestAborted, (CancellationToken)context.Items["closing"]!);
        try
        {
            await foreach ((string? text, bool aborts) in _lines.Reader.ReadAllAsync(either.Token))
            {
                if (aborts)
                {
                    context.Abort();
                    return;
                }

                await context.Response.WriteAsync(text!, either.Token);
                await context.Response.Body.FlushAsync(either.Token);
            }
        }
        catch (OperationCanceledException)
        {
            // The client disconnected, or the test is over.
        }
    }
}
