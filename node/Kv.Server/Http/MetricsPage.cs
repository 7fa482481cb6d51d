using Kv.Server.Metrics;

namespace Kv.Server.Http;

/// <summary>Renders the <c>/metrics</c> page, one rendering at a time. Each takes milliseconds and a large buffer, so
/// scrapes that wait together share the result. A scrape never gets a page whose rendering began before it arrived.
/// </summary>
internal sealed class MetricsPage(Func<ReadOnlyMemory<byte>> render, BulkLane lane)
{
    private readonly Lock _lock = new();
    private Task _latest = Task.CompletedTask;
    private Task<ReadOnlyMemory<byte>>? _next;

    public MetricsPage(NodeMetrics metrics)
        : this(() => Render(metrics), BulkLane.Shared)
    {
    }

    public Task<ReadOnlyMemory<byte>> GetAsync()
    {
        lock (_lock)
        {
            if (_next is null)
                _latest = _next = RenderAfterAsync(_latest);
            return _next;
        }
    }

    private static ReadOnlyMemory<byte> Render(NodeMetrics metrics)
    {
        metrics.Health.ScrapesInFlight.Increment();
        try
        {
            return PrometheusText.Write(metrics.Registry);
        }
        finally
        {
            metrics.Health.ScrapesInFlight.Decrement();
        }
    }

    private async Task<ReadOnlyMemory<byte>> RenderAfterAsync(Task earlier)
    {
        await earlier.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await lane;
        lock (_lock)
            _next = null;
        ReadOnlyMemory<byte> page = render();
        lock (_lock)
            _latest = _next ?? Task.CompletedTask; // an idle member keeps no page
        return page;
    }
}
