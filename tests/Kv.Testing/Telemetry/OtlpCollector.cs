using System.Net;

namespace Kv.Testing;

/// <summary>How the test collector responds to requests.</summary>
public enum CollectorBehavior
{
    /// <summary>Accepts requests.</summary>
    Taking,

    /// <summary>Responds with 500.</summary>
    Failing,

    /// <summary>Never responds.</summary>
    Hanging,
}

/// <summary>An OTLP/HTTP collector that records everything it receives and can simulate failures.</summary>
public sealed class OtlpCollector : IAsyncDisposable
{
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(60);

    private readonly Lock _lock = new();
    private readonly HttpListener _listener = new();
    private readonly CollectorBehavior _behavior;
    private readonly List<CollectedSpan> _spans = [];
    private readonly List<CollectedPoint> _points = [];
    private readonly List<byte[]> _bodies = [];
    private readonly List<string> _headers = [];
    private readonly Task _serving;
    private TaskCompletionSource _changed = NewNews();

    private OtlpCollector(string address, CollectorBehavior behavior)
    {
        _behavior = behavior;
        Url = new Uri($"http://{address}/");
        _listener.Prefixes.Add(Url.ToString());
        _listener.Start();
        _serving = ServeAsync();
    }

    /// <summary>The value for OTEL_EXPORTER_OTLP_ENDPOINT.</summary>
    public Uri Url { get; }

    /// <summary>The number of requests received.</summary>
    public int Requests
    {
        get
        {
            lock (_lock)
                return _bodies.Count;
        }
    }

    public IReadOnlyList<CollectedSpan> Spans
    {
        get
        {
            lock (_lock)
                return [.. _spans];
        }
    }

    public IReadOnlyList<CollectedPoint> Points
    {
        get
        {
            lock (_lock)
                return [.. _points];
        }
    }

    /// <summary>The received headers as <c>name: value</c>, with lower-case names.</summary>
    public IReadOnlyList<string> Headers
    {
        get
        {
            lock (_lock)
                return [.. _headers];
        }
    }

    /// <param name="address">The listen address as "host:port", or null for a free one.</param>
    public static OtlpCollector Start(CollectorBehavior behavior = CollectorBehavior.Taking, string? address = null) =>
        new(address ?? FreeAddress(), behavior);

    /// <summary>Returns an address with no listener.</summary>
    public static string FreeAddress()
    {
        int process = Environment.ProcessId;
        var address = IPAddress.Parse($"127.{31 + (process % 60)}.{process / 60 % 250}.77");
        return $"{address}:{TestPorts.Next(address)}";
    }

    /// <summary>Whether any request body contained these bytes.</summary>
    public bool HasSeen(ReadOnlySpan<byte> bytes)
    {
        lock (_lock)
        {
            foreach (byte[] body in _bodies)
            {
                if (body.AsSpan().IndexOf(bytes) >= 0)
                    return true;
            }
        }

        return false;
    }

    /// <summary>Waits until the received data satisfies the condition. On timeout, throws an exception that lists the
    /// data.</summary>
    public async Task WaitForAsync(Func<OtlpCollector, bool> isEnough)
    {
        DateTime end = DateTime.UtcNow + WaitMax;
        while (true)
        {
            Task changed;
            lock (_lock)
                changed = _changed.Task;
            if (isEnough(this))
                return;
            TimeSpan left = end - DateTime.UtcNow;
            if (left <= TimeSpan.Zero || await Task.WhenAny(changed, WaitedAsync(left)) != changed)
            {
                throw new TimeoutException(
                    $"Not enough within {WaitMax}: {Requests} requests, spans:\n{string.Join('\n', Spans)}\nmetrics: " +
                    string.Join(' ', Points.Select(point => point.Metric).Distinct()));
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        _listener.Close();

        // HttpListener never completes a wait that begins while it is closing, so only report an earlier failure.
        if (_serving.IsCompleted)
            await _serving;
    }

    private static TaskCompletionSource NewNews() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private static async Task WaitedAsync(TimeSpan time)
    {
        using var timer = new PeriodicTimer(time);
        await timer.WaitForNextTickAsync();
    }

    private async Task ServeAsync()
    {
        while (true)
        {
            try
            {
                await TakeAsync(await _listener.GetContextAsync());
            }
            catch (Exception fault) when (fault is HttpListenerException or ObjectDisposedException or IOException)
            {
                if (!_listener.IsListening)
                    return;
            }
        }
    }

    private async Task TakeAsync(HttpListenerContext context)
    {
        using var body = new MemoryStream();
        await context.Request.InputStream.CopyToAsync(body);
        if (body.Length < context.Request.ContentLength64)
        {
            context.Response.Abort(); // the sender was killed during its request
            return;
        }

        Keep(context.Request, body.ToArray());
        if (_behavior == CollectorBehavior.Hanging)
            return; // leave the request open without a response
        context.Response.StatusCode = _behavior == CollectorBehavior.Failing ? 500 : 200;
        context.Response.Close();
    }

    private void Keep(HttpListenerRequest request, byte[] body)
    {
        lock (_lock)
        {
            _bodies.Add(body);
            foreach (string? name in request.Headers.AllKeys)
                _headers.Add($"{name?.ToLowerInvariant()}: {request.Headers[name]}");
            if (request.Url!.AbsolutePath.EndsWith("/v1/traces", StringComparison.Ordinal))
                _spans.AddRange(OtlpBody.Spans(body));
            else if (request.Url.AbsolutePath.EndsWith("/v1/metrics", StringComparison.Ordinal))
                _points.AddRange(OtlpBody.Points(body));
            _changed.SetResult();
            _changed = NewNews();
        }
    }
}
