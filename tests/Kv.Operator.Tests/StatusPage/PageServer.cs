using Kv.Kubernetes.Hosting;
using Kv.Operator.StatusPage;
using Microsoft.AspNetCore.Builder;

namespace Kv.Operator.Tests.StatusPage;

/// <summary>Serves the status page as the operator does, from data that the test can change.</summary>
internal sealed class PageServer : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private WebApplication _site = null!;
    private PageData _data;
    private int _reads;

    private PageServer(PageData data) => _data = data;

    public PageStreams Streams { get; private set; } = null!;

    public HttpClient Http { get; private set; } = null!;

    public Uri Address => new(_site.Urls.Single());

    /// <summary>How often the caches were read.</summary>
    public int Reads => Volatile.Read(ref _reads);

    private PageCache Feed { get; set; } = null!;

    public static async Task<PageServer> StartAsync(
        PageData data, TimeProvider? time = null, TimeSpan? writeMax = null)
    {
        var site = new PageServer(data);
        TimeProvider clock = time ?? TimeProvider.System;
        site.Feed = new PageCache(site.Read, clock);
        site.Streams = new PageStreams(site.Feed, clock, site._stop.Token)
        {
            WriteMax = writeMax ?? TimeSpan.FromSeconds(60),
        };
        var page = new StatusPageEndpoints(site.Feed, site.Streams);
        site._site = await LocalWebApplication.StartAsync(app =>
            app.UsePage("/", page.ShowAsync).UsePage("/events", page.StreamEventsAsync));
        site.Http = new HttpClient { BaseAddress = site.Address };
        return site;
    }

    /// <summary>Replaces the data and signals the change.</summary>
    public void Show(PageData data)
    {
        Volatile.Write(ref _data, data);
        Feed.OnChange();
    }

    /// <summary>Simulates operator shutdown.</summary>
    public Task StopAsync() => _stop.CancelAsync();

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        Http.Dispose();
        await _site.DisposeAsync();
        _stop.Dispose();
    }

    private PageData Read()
    {
        Interlocked.Increment(ref _reads);
        return Volatile.Read(ref _data);
    }
}
