using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Kv.Operator.StatusPage;
using Kv.Operator.Tests.Kubernetes;
using Kv.Testing;

namespace Kv.Operator.Tests.StatusPage;

/// <summary>Tests serving the page and its live updates.</summary>
public sealed class StreamTests
{
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(2);

    private static readonly PageData Two = new()
    {
        Clusters = [PageSamples.Healthy("demo"), PageSamples.Healthy("other")],
    };

    private static readonly PageData OneWorse = new()
    {
        Clusters = [PageSamples.Degraded(PageSamples.Healthy("demo")), PageSamples.Healthy("other")],
    };

    [Fact]
    public async Task A_stream_sends_all_parts_and_then_only_changes_and_the_order()
    {
        await using PageServer site = await PageServer.StartAsync(Two);
        using StreamReader stream = await OpenAsync(site);

        JsonNode first = await MessageAsync(stream);
        site.Show(OneWorse);
        JsonNode second = await MessageAsync(stream);
        site.Show(new PageData { Clusters = [PageSamples.Healthy("other")] });
        JsonNode third = await MessageAsync(stream);

        Assert.Equal(["summary", "data/demo", "data/other"], Texts(first["order"]));
        Assert.Equal(3, Texts(first["changed"]).Length);
        Assert.Equal(2, Texts(second["changed"]).Length); // the cluster and the summary
        Assert.Contains("Act today", Texts(second["changed"])[1], StringComparison.Ordinal);
        Assert.Equal(["summary", "data/other"], Texts(third["order"]));
        Assert.Contains(" open>", Texts(third["changed"])[1], StringComparison.Ordinal); // the only cluster opens
    }

    [Fact]
    public async Task Updates_and_cache_reads_happen_at_most_once_a_second()
    {
        var time = new ManualTime();
        await using PageServer site = await PageServer.StartAsync(Two, time);
        using StreamReader stream = await OpenAsync(site);
        await MessageAsync(stream);
        await time.WaitForTimerAsync(TimeSpan.FromSeconds(0.9), TimeSpan.FromSeconds(1.1));

        for (int change = 0; change < 50; change++)
        {
            site.Show(change == 49 ? OneWorse : Two);
            await site.Http.GetStringAsync("/");
        }

        Assert.Equal(1, site.Reads);
        time.Advance(PageCache.Pause);
        JsonNode message = await MessageAsync(stream);
        Assert.Contains("Act today", Texts(message["changed"])[1], StringComparison.Ordinal);
        Assert.Equal(2, site.Reads);

        // Without further changes, the stream sends a keep-alive event.
        await time.WaitForTimerAsync(TimeSpan.FromSeconds(0.9), TimeSpan.FromSeconds(1.1));
        time.Advance(PageCache.Pause);
        await time.WaitForTimerAsync(PageStreams.KeepAlive - TimeSpan.FromSeconds(1), PageStreams.KeepAlive * 2);
        time.Advance(PageStreams.KeepAlive);
        Assert.Equal(("event: alive", "data:"), (await LineAsync(stream), await LineAsync(stream)));
    }

    [Fact]
    public async Task An_operator_that_is_still_loading_sends_no_event()
    {
        await using PageServer site = await PageServer.StartAsync(new PageData { AreCachesFilled = false });
        using StreamReader stream = await OpenAsync(site);

        Assert.Equal(":", await LineAsync(stream));
        site.Show(Two);
        Assert.Equal(["summary", "data/demo", "data/other"], Texts((await MessageAsync(stream))["order"]));
    }

    [Fact]
    public async Task A_stream_over_the_limit_is_rejected_until_another_ends()
    {
        await using PageServer site = await PageServer.StartAsync(Two);
        var streams = new List<StreamReader>();
        for (int number = 0; number < PageStreams.StreamsMax; number++)
        {
            streams.Add(await OpenAsync(site));
            await MessageAsync(streams[^1]);
        }

        using HttpResponseMessage refused =
            await site.Http.GetAsync("/events", HttpCompletionOption.ResponseHeadersRead);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, refused.StatusCode);
        Assert.Equal(TimeSpan.FromSeconds(15), refused.Headers.RetryAfter?.Delta);
        Assert.Contains("data/demo", await site.Http.GetStringAsync("/"), StringComparison.Ordinal);

        streams[0].Dispose();
        await Soon.IsTrueAsync(() => site.Streams.Count < PageStreams.StreamsMax);
        streams[0] = await OpenAsync(site);
        await MessageAsync(streams[0]);
        streams.ForEach(stream => stream.Dispose());
        await Soon.IsTrueAsync(() => site.Streams.Count == 0);
    }

    [Fact]
    public async Task All_streams_end_when_the_operator_does()
    {
        await using PageServer site = await PageServer.StartAsync(Two);
        using StreamReader stream = await OpenAsync(site);
        await MessageAsync(stream);

        await site.StopAsync();

        string rest = await stream.ReadToEndAsync().WaitAsync(Deadline);

        Assert.Equal("", rest.Trim()); // the end of the message is an empty line
        await Soon.IsTrueAsync(() => site.Streams.Count == 0);
    }

    /// <summary>Once the buffers are full, the write times out and the client is disconnected.</summary>
    [Fact]
    public async Task A_client_that_does_not_read_is_dropped()
    {
        PageData Large(string name) => new()
        {
            Clusters = [.. Enumerable.Range(0, 150).Select(number => PageSamples.Healthy($"{name}-{number}"))],
        };
        var time = new ManualTime();
        await using PageServer site = await PageServer.StartAsync(
            Large("first"), time, writeMax: TimeSpan.FromSeconds(1));
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 4096 };
        await socket.ConnectAsync(site.Address.Host, site.Address.Port);
        await socket.SendAsync(Encoding.ASCII.GetBytes("GET /events HTTP/1.1\r\nHost: kv\r\n\r\n"));
        await Soon.IsTrueAsync(() => site.Streams.Count == 1);

        int round = 0;
        await Soon.IsTrueAsync(() =>
        {
            site.Show(Large($"round{round++}"));
            time.Advance(PageCache.Pause);
            return site.Streams.Count == 0;
        });

        Assert.Equal(HttpStatusCode.OK, (await site.Http.GetAsync("/")).StatusCode);
    }

    [Fact]
    public async Task The_page_is_uncached_read_only_and_forbids_foreign_scripts()
    {
        await using PageServer site = await PageServer.StartAsync(Two);

        using HttpResponseMessage page = await site.Http.GetAsync("/");
        Assert.Equal("text/html; charset=utf-8", page.Content.Headers.ContentType?.ToString());
        Assert.True(page.Headers.CacheControl!.NoStore);
        string policy = page.Headers.GetValues("Content-Security-Policy").Single();
        Assert.StartsWith("default-src 'none'; ", policy, StringComparison.Ordinal);
        Assert.DoesNotContain("unsafe", policy, StringComparison.Ordinal);
        Assert.DoesNotContain("http", policy, StringComparison.Ordinal);
        Assert.Equal("nosniff", page.Headers.GetValues("X-Content-Type-Options").Single());

        using HttpResponseMessage posted = await site.Http.PostAsync("/", new StringContent("x"));
        Assert.Equal(HttpStatusCode.MethodNotAllowed, posted.StatusCode);
        using var head = new HttpRequestMessage(HttpMethod.Head, "/");
        using HttpResponseMessage headers = await site.Http.SendAsync(head);
        Assert.Equal(HttpStatusCode.OK, headers.StatusCode);
        using HttpResponseMessage other = await site.Http.GetAsync("/index.html");
        Assert.Equal(HttpStatusCode.NotFound, other.StatusCode);
    }

    private static async Task<StreamReader> OpenAsync(PageServer site) =>
        new(await site.Http.GetStreamAsync("/events").WaitAsync(Deadline), Encoding.UTF8);

    /// <summary>Reads the next event that has data.</summary>
    private static async Task<JsonNode> MessageAsync(StreamReader stream)
    {
        const string Data = "data: ";
        while (true)
        {
            string line = await LineAsync(stream);
            if (line.StartsWith(Data, StringComparison.Ordinal))
                return JsonNode.Parse(line[Data.Length..])!;
        }
    }

    private static async Task<string> LineAsync(StreamReader stream)
    {
        while (true)
        {
            string? line = await stream.ReadLineAsync().WaitAsync(Deadline);
            Assert.True(line is not null, "The stream has ended.");
            if (line.Length > 0)
                return line;
        }
    }

    private static string[] Texts(JsonNode? list) => [.. list!.AsArray().Select(text => (string)text!)];
}
