using System.Net.Sockets;
using Kv.Primitives;
using Kv.Server.Http;

namespace Kv.Node.Tests.Cli;

public sealed class HealthSocketTests : IDisposable
{
    private readonly UnixDomainSocketEndPoint _endPoint = new($"\0kv-test-{Guid.NewGuid():N}");
    private readonly CancellationTokenSource _stop = new();

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
    }

    [Theory]
    [InlineData(200, 0)]
    [InlineData(503, 1)]
    public async Task The_exit_code_follows_the_status_of_the_health_endpoint(int status, int expected)
    {
        _ = ServeAsync(status);
        var output = new StringWriter();

        Assert.Equal(expected, await HealthSocket.ProbeAsync(_endPoint, output, TextWriter.Null));
        Assert.Equal($"{status} /health\n", output.ToString());
    }

    [Fact]
    public async Task A_second_member_in_the_container_starts_and_leaves_the_socket_to_the_first()
    {
        _ = ServeAsync(200);

        await ServeAsync(503).WaitAsync(Eventually.Deadline);

        Assert.Equal(0, await HealthSocket.ProbeAsync(_endPoint, TextWriter.Null, TextWriter.Null));
    }

    [Fact]
    public async Task A_probe_that_has_timed_out_does_not_affect_the_next()
    {
        var gone = new TaskCompletionSource();
        _ = HealthSocket.ServeAsync(_endPoint, AnswerLateAsync, _stop.Token);
        using (var impatient = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified))
            await impatient.ConnectAsync(_endPoint, _stop.Token);
        gone.SetResult();

        Assert.Equal(0, await HealthSocket.ProbeAsync(_endPoint, TextWriter.Null, TextWriter.Null));

        async ValueTask<PlainResponse> AnswerLateAsync(PlainRequest request, CancellationToken cancellationToken)
        {
            await gone.Task;
            return PlainResponse.Of(200, PlainResponse.Text, "");
        }
    }

    private Task ServeAsync(int status) => HealthSocket.ServeAsync(
        _endPoint, (request, _) => new(PlainResponse.Of(status, PlainResponse.Text, request.Path)), _stop.Token);
}
