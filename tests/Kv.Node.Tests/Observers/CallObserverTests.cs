using System.Text;
using Grpc.Core;
using Kv.Client;
using Kv.Grpc;
using Kv.Node.Tests.Grpc;
using Kv.Node.Tests.Grpc.Proto;
using Kv.Node.Tests.Logging;
using Kv.Replication;
using Kv.Server.Leaders;
using Kv.Server.Metrics;
using Kv.Server.Observers;
using Kv.Testing;

namespace Kv.Node.Tests.Observers;

/// <summary>Tests the per-call metrics, checks and logging through a real server.</summary>
public sealed class CallObserverTests : IDisposable
{
    private const string Version = "client-api-version";

    private readonly NodeMetrics _metrics = new(() => [], isExtensive: true);
    private readonly RecordingLogger _log = new();

    private string Page => Encoding.UTF8.GetString(PrometheusText.Write(_metrics.Registry).Span);

    public void Dispose() => _metrics.Dispose();

    [Fact]
    public async Task Calls_are_counted_by_client_API_version()
    {
        await using NotesServer server = await StartAsync(slow: TimeSpan.FromDays(1));
        using ClientChannel channel = server.Channel();
        var client = new Notes.NotesClient(channel);
        await client.EchoAsync(new Note(), new Metadata { { Version, "3.5" } });
        await client.EchoAsync(new Note(), new Metadata { { Version, "3.5" } });
        await client.EchoAsync(new Note(), new Metadata { { Version, "3.6" } });
        await client.EchoAsync(new Note());
        using (AsyncServerStreamingCall<Note> stream = client.Count(new Note(), new Metadata { { Version, "3.5" } }))
            Assert.False(await stream.ResponseStream.MoveNext());

        foreach ((string type, string version, int count) in new[]
        {
            ("unary", "3.5", 2), ("unary", "3.6", 1), ("unary", "unknown", 1), ("stream", "3.5", 1),
        })
        {
            Assert.Contains(
                "\netcd_server_client_requests_total{" +
                $"client_api_version=\"{version}\",type=\"{type}\"}} {count}\n",
                Page);
        }
    }

    [Fact]
    public async Task A_client_API_version_that_is_not_UTF8_is_rejected()
    {
        await using NotesServer server = await StartAsync(slow: TimeSpan.FromDays(1));
        using var http = new HttpClient(new SocketsHttpHandler
        {
            RequestHeaderEncodingSelector = static (_, _) => Encoding.Latin1,
        });
        Assert.Equal(StatusCode.InvalidArgument, await SendAsync("3.\u00ff"));
        Assert.Equal(StatusCode.OK, await SendAsync("3.\u00c3\u00a9")); // UTF-8 for é

        async Task<StatusCode> SendAsync(string version)
        {
            HttpRequestMessage request = Grpc.Wire.Request(server, "/kv.test.Notes/Echo", new Note());
            request.Headers.TryAddWithoutValidation(Version, version);
            using HttpResponseMessage response = await http.SendAsync(request);
            return Grpc.Wire.Status(response).StatusCode;
        }
    }

    [Fact]
    public async Task A_call_that_requires_a_leader_is_rejected_without_one()
    {
        await using NotesServer server = await StartAsync(slow: TimeSpan.FromDays(1));
        using ClientChannel channel = server.Channel();
        var client = new Notes.NotesClient(channel);
        var headers = new Metadata { { "hasleader", "true" } };
        RpcException refused = await Assert.ThrowsAsync<RpcException>(
            async () => await client.EchoAsync(new Note(), headers));

        Assert.Equal(new Status(StatusCode.Unavailable, "etcdserver: no leader"), refused.Status);
        await client.EchoAsync(new Note(), new Metadata { { "hasleader", "false" } });
        Assert.Equal(1, server.Method("Echo").Counts.Handled(StatusCode.Unavailable));
    }

    [Fact]
    public async Task A_slow_call_is_logged_with_its_sizes_and_remote_address()
    {
        await using NotesServer server = await StartAsync(slow: TimeSpan.Zero);
        using ClientChannel channel = server.Channel();
        var client = new Notes.NotesClient(channel);
        await client.EchoAsync(new Note { Text = "text" });
        await Eventually.HoldsAsync(() => _log.Lines.Count == 1, "the call is logged");

        Assert.Matches(
            "^Warning: request stats start time=2.* time spent=00:00:0.* remote=127\\.0\\.0\\.1:\\d+ " +
            "response type=/kv.test.Notes/Echo request size=6 response size=6$",
            _log.Lines[0]);
    }

    [Fact]
    public async Task A_flood_of_slow_calls_is_sampled_in_the_log_and_fully_counted_in_the_metrics()
    {
        await using NotesServer server = await StartAsync(slow: TimeSpan.Zero, new ManualTime());
        using ClientChannel channel = server.Channel();
        var client = new Notes.NotesClient(channel);
        for (int call = 0; call < 250; call++)
            await client.EchoAsync(new Note());

        Assert.Equal(101, _log.Lines.Count);
        Assert.EndsWith(" omitted-warnings=99", _log.Lines[100], default);
        Assert.Equal(250, server.Method("Echo").Counts.Handled(StatusCode.OK));
    }

    [Fact]
    public async Task All_calls_are_timed_by_method_if_asked_to()
    {
        await using NotesServer server = await StartAsync(slow: TimeSpan.FromDays(1));
        using ClientChannel channel = server.Channel();
        var client = new Notes.NotesClient(channel);
        await client.EchoAsync(new Note());
        await Eventually.HoldsAsync(() => Page.Contains("grpc_server_handling_seconds_count{"), "it is timed");

        Assert.Contains(
            "\ngrpc_server_handling_seconds_bucket{" +
            "grpc_method=\"Echo\",grpc_service=\"kv.test.Notes\",grpc_type=\"unary\",le=\"2.5\"} 1\n",
            Page);
    }

    private Task<NotesServer> StartAsync(TimeSpan slow, TimeProvider? time = null)
    {
        var view = new ReplicaView();
        return NotesServer.StartAsync(new GrpcServerOptions
        {
            Observer = new CallObserver(
                _metrics.Requests,
                view,
                new RequireLeaderStreams(view, TimeProvider.System, TimeSpan.FromDays(1)),
                slow,
                _metrics.Handling,
                time ?? TimeProvider.System,
                _log),
        });
    }
}
