using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography.X509Certificates;
using Kv.Interop.Tests.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;

namespace Kv.Interop.Tests.Snapshots.Stores;

/// <summary>A proxy in front of an object store that injects faults: overload errors, connections cut before or after a
/// request takes effect, and truncated responses.</summary>
internal sealed class StoreProxy : IAsyncDisposable
{
    private const int ChunkBytes = 16 * 1024;

    private static readonly string[] HeadersOfConnection = ["Host", "Connection", "Transfer-Encoding", "Keep-Alive"];

    private readonly HttpClient _store;
    private readonly WebApplication _site;
    private readonly Random _random;
    private readonly Lock _lock = new();

    private StoreProxy(string store, int seed, Func<string, X509Certificate2>? certificate)
    {
        Url = $"{(certificate is null ? "http" : "https")}://{Address}";
        _random = new Random(seed);
        var handler = new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false, UseProxy = false };
        _store = new HttpClient(handler) { BaseAddress = new Uri($"http://{store}") };
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.MaxRequestBodySize = null;
            kestrel.Limits.MinRequestBodyDataRate = null;
            kestrel.Listen(IPEndPoint.Parse(Address), listener =>
            {
                if (certificate is not null)
                    listener.UseHttps(certificate(new Uri(Url).Host));
            });
        });
        _site = builder.Build();
        _site.Run(ServeAsync);
    }

    /// <summary>"host:port".</summary>
    public string Address { get; } = Loopback.NextAddress();

    public string Url { get; }

    /// <summary>Answers a request instead of the store, unless it returns null.</summary>
    public Func<HttpRequest, Task<IResult?>> Intercept { get; set; } = _ => Task.FromResult<IResult?>(null);

    /// <summary>The percentage of requests that get a fault.</summary>
    public int FaultPercent { get; set; }

    /// <summary>The number of large responses that are still to fall silent half way.</summary>
    public int StallCount { get; set; }

    /// <summary>Overrides the ETag of every response; null keeps the server's.</summary>
    public string? Etag { get; set; }

    /// <summary>Called before each request is forwarded.</summary>
    public Func<HttpRequest, Task> OnRequest { get; set; } = _ => Task.CompletedTask;

    /// <summary>The log of requests and their injected faults.</summary>
    public List<string> Story { get; } = [];

    /// <param name="certificate">Issues a certificate for the proxy's host; null for plain HTTP.</param>
    public static async Task<StoreProxy> StartAsync(
        string store, int seed, Func<string, X509Certificate2>? certificate = null)
    {
        var proxy = new StoreProxy(store, seed, certificate);
        await proxy._site.StartAsync();
        return proxy;
    }

    public async ValueTask DisposeAsync()
    {
        await _site.DisposeAsync();
        _store.Dispose();
    }

    private async Task ServeAsync(HttpContext context)
    {
        try
        {
            await OnRequest(context.Request);
            if (await Intercept(context.Request) is { } result)
                await result.ExecuteAsync(context);
            else
                await ServeAsync(context, NextFault(context.Request));
        }
        catch (Exception gone) when (gone is HttpRequestException or IOException or OperationCanceledException)
        {
            context.Abort();
        }
    }

    private async Task ServeAsync(HttpContext context, Fault fault)
    {
        if (fault is Fault.Fails or Fault.IsBusy)
        {
            await RefuseAsync(context, fault);
            return;
        }

        if (fault == Fault.CutsBefore)
        {
            context.Abort();
            return;
        }

        using HttpResponseMessage answer = await AskAsync(context);
        if (fault == Fault.CutsAfter)
            context.Abort();
        else
            await AnswerAsync(context, answer, fault == Fault.CutsAnswer);
    }

    private Fault NextFault(HttpRequest request)
    {
        lock (_lock)
        {
            bool isStruck = _random.Next(100) < FaultPercent;
            Fault fault = isStruck ? (Fault)(1 + _random.Next((int)Fault.CutsAnswer)) : Fault.None;
            Story.Add($"{fault}: {request.Method} {request.Path}{request.QueryString}");
            return fault;
        }
    }

    private static async Task RefuseAsync(HttpContext context, Fault fault)
    {
        (int code, string name) = fault == Fault.Fails ? (500, "InternalError") : (503, "SlowDown");
        context.Response.StatusCode = code;
        context.Response.ContentType = "application/xml";
        await context.Response.WriteAsync(
            $"<?xml version=\"1.0\"?><Error><Code>{name}</Code><Message>by chance</Message></Error>");
    }

    private async Task<HttpResponseMessage> AskAsync(HttpContext context)
    {
        HttpRequest asked = context.Request;

        // Forward the request unchanged, because its escaping and host are part of the signature.
        string target = context.Features.Get<IHttpRequestFeature>()!.RawTarget;
        if (!target.StartsWith('/'))
            target = target[target.IndexOf('/', "http://".Length)..]; // The client uses this as its HTTP proxy.
        using var request = new HttpRequestMessage(new HttpMethod(asked.Method), target);
        if (asked.ContentLength is > 0)
            request.Content = new StreamContent(asked.Body);
        else if (asked.Method is "POST" or "PUT")
            request.Content = new ByteArrayContent([]);
        request.Headers.Host = asked.Host.Value;
        foreach ((string name, Microsoft.Extensions.Primitives.StringValues values) in asked.Headers)
        {
            bool isPassed = !HeadersOfConnection.Contains(name, StringComparer.OrdinalIgnoreCase);
            if (isPassed && !request.Headers.TryAddWithoutValidation(name, values.AsEnumerable()))
                request.Content?.Headers.TryAddWithoutValidation(name, values.AsEnumerable());
        }

        return await _store.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, context.RequestAborted);
    }

    private async Task AnswerAsync(HttpContext context, HttpResponseMessage answer, bool isCut)
    {
        context.Response.StatusCode = (int)answer.StatusCode;
        Copy(answer.Headers, context.Response);
        Copy(answer.Content.Headers, context.Response);
        if (Etag is not null && context.Response.Headers.ContainsKey("ETag"))
            context.Response.Headers.ETag = Etag;
        await using Stream content = await answer.Content.ReadAsStreamAsync(context.RequestAborted);
        byte[] chunk = new byte[ChunkBytes];
        bool stalls = StallCount > 0 && answer.Content.Headers.ContentLength > ChunkBytes
            && HttpMethods.IsGet(context.Request.Method);
        StallCount -= stalls ? 1 : 0;
        isCut |= stalls;
        long left = isCut ? (answer.Content.Headers.ContentLength ?? 0) / 2 : long.MaxValue;
        while (await content.ReadAsync(chunk, context.RequestAborted) is > 0 and { } count)
        {
            await context.Response.Body.WriteAsync(
                chunk.AsMemory(0, (int)Math.Min(count, left)), context.RequestAborted);
            left -= count;
            if (left <= 0)
                break;
        }

        if (!isCut)
            return;
        await context.Response.Body.FlushAsync(context.RequestAborted);
        if (stalls)
            await new TaskCompletionSource().Task.WaitAsync(context.RequestAborted);
        context.Abort();
    }

    private static void Copy(HttpHeaders from, HttpResponse to)
    {
        foreach ((string name, IEnumerable<string> values) in from)
        {
            if (!HeadersOfConnection.Contains(name, StringComparer.OrdinalIgnoreCase))
                to.Headers[name] = values.ToArray();
        }
    }

    private enum Fault
    {
        None,
        Fails,
        IsBusy,
        CutsBefore,
        CutsAfter,
        CutsAnswer,
    }
}
