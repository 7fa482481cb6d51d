using Grpc.Core;

namespace Kv.Node.Tests.Grpc;

/// <summary>Tests unary methods that handle raw bytes.</summary>
public sealed class RawUnaryTests : IAsyncLifetime
{
    private readonly HttpClient _http = new();
    private NotesServer _server = null!;

    public async ValueTask InitializeAsync() => _server = await NotesServer.StartAsync();

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _server.DisposeAsync();
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(507)] // exactly fills the response's first chunk
    [InlineData(508)]
    [InlineData(1019)] // the largest response that needs no pipe
    [InlineData(1020)]
    [InlineData(4091)] // exactly fills a pipe segment
    [InlineData(4092)]
    [InlineData(100_000)]
    [InlineData(2_000_000)] // exceeds the stream's flow-control window
    public async Task A_payload_is_echoed_unchanged(int length)
    {
        byte[] payload = new byte[length];
        new Random(length).NextBytes(payload);
        if (length > 0)
            payload[0] = 1; // not one of RawEcho's command bytes

        (byte[] body, Status status) = await CallAsync(payload);

        Assert.Equal(StatusCode.OK, status.StatusCode);
        Assert.Equal(Wire.Frame(payload), body);
    }

    [Fact]
    public async Task A_handler_may_respond_asynchronously()
    {
        (byte[] body, Status status) = await CallAsync([RawEcho.Later, 2, 3]);

        Assert.Equal(StatusCode.OK, status.StatusCode);
        Assert.Equal(Wire.Frame([RawEcho.Later, 2, 3]), body);
    }

    [Fact]
    public async Task An_error_response_has_no_body()
    {
        (byte[] body, Status status) = await CallAsync([RawEcho.Refuse]);

        Assert.Equal(new Status(StatusCode.NotFound, "etcdserver: requested lease not found"), status);
        Assert.Empty(body);
    }

    [Fact]
    public async Task An_error_after_a_large_write_still_delivers_its_status()
    {
        (byte[] body, Status status) = await CallAsync([RawEcho.RefuseLate]);

        Assert.Equal(new Status(StatusCode.DataLoss, "late"), status);
        Assert.True(body.Length is 0 or 100_005);
    }

    [Fact]
    public async Task An_answer_of_declared_length_goes_out_as_it_is_written()
    {
        (byte[] body, Status status) = await CallAsync([RawEcho.Declared]);

        Assert.Equal(StatusCode.OK, status.StatusCode);
        Assert.Equal(5 + RawEcho.DeclaredBytes, body.Length);
        Assert.Equal([0, 0, 0x80, 0, 0], body[..5]);
    }

    [Fact]
    public async Task A_large_answer_is_not_buffered_for_compression()
    {
        HttpRequestMessage request = Wire.Request(_server, NotesServer.RawPath, Wire.Frame([RawEcho.Declared]));
        request.Headers.Add("grpc-encoding", "gzip");

        using HttpResponseMessage response = await _http.SendAsync(request);

        Assert.Equal(["gzip"], response.Headers.GetValues("grpc-encoding"));
        Assert.Equal([0, 0, 0x80, 0, 0], (await response.Content.ReadAsByteArrayAsync())[..5]);
    }

    [Fact]
    public async Task A_response_that_violates_its_declared_length_is_reset()
    {
        // With many calls, some fail while the connection is sending their bytes.
        const int Count = 2000;
        await Parallel.ForAsync(0, Count, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (_, _) =>
            await Assert.ThrowsAnyAsync<HttpRequestException>(() => CallAsync([RawEcho.BreakPromise])));

        await Eventually.HoldsAsync(() => _server.Faults.Count == Count, "each failure is reported");
        Assert.Equal(StatusCode.OK, (await CallAsync([1])).Status.StatusCode);
    }

    [Fact]
    public async Task A_thousand_calls_at_once_get_each_its_own_answer()
    {
        async Task<bool> OneAsync(int number)
        {
            byte requested = number % 2 == 0 ? RawEcho.Later : (byte)1;
            byte[] payload = [requested, (byte)(number & 0xff), (byte)(number >> 8)];
            return (await CallAsync(payload)).Body.AsSpan(5).SequenceEqual(payload);
        }

        Assert.All(await Task.WhenAll(Enumerable.Range(0, 1000).Select(OneAsync)), Assert.True);
    }

    private async Task<(byte[] Body, Status Status)> CallAsync(byte[] payload)
    {
        HttpRequestMessage request = Wire.Request(_server, NotesServer.RawPath, Wire.Frame(payload));
        using HttpResponseMessage response = await _http.SendAsync(request);
        byte[] body = await response.Content.ReadAsByteArrayAsync();
        return (body, Wire.Status(response));
    }
}
