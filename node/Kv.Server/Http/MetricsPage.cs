using Kv.Server.Gateway;
using Kv.Server.Metrics;

namespace Kv.Server.Http;

/// <summary>Renders the page of <c>/metrics</c>, one at a time. That takes milliseconds and a large buffer, so scrapes
/// that wait together share a page. No scrape gets a page that was begun before it arrived.</summary>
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
