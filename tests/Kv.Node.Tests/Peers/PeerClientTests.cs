using Kv.Peers.Outbound;
using Kv.Testing;

namespace Kv.Node.Tests.Peers;

/// <summary>Tests non-Raft requests to peers that respond incorrectly.</summary>
public sealed class PeerClientTests
{
    private const string CutOff = "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{\"etcdserver\"";

    /// <summary>Any other exception type would crash the background loops that poll peers.</summary>
    [Fact]
    public async Task A_follower_that_asks_for_the_keys_of_a_lease_gets_them_all()
    {
        await using PeerNode leader = await PeerNode.StartAsync(1);
        leader.LeaseKeys = [.. Enumerable.Range(1, 1000).Select(length => new byte[length])];
        using var client = new PeerClient(PeerNode.WaitTimeout, tls: null);
        var url = new Uri(leader.Url);

        var life = (await client.TimeToLiveAsync(url, new() { ID = 7, Keys = true }, readIndex: 0xAB, default)).Value!;
        Assert.Equal(0xABUL, leader.LastReadIndex);
        Assert.Equal((7, 7), (life.ID, life.GrantedTTL));
        Assert.Equal(Enumerable.Range(1, 1000), life.Keys.Select(key => key.Length));
    }

    [Fact]
    public async Task A_batch_of_renewals_gets_a_ttl_for_each_lease()
    {
        await using PeerNode leader = await PeerNode.StartAsync(1);
        using var client = new PeerClient(PeerNode.WaitTimeout, tls: null);
        long[] leases = [7, 0, long.MinValue, 7];

        Assert.Equal(leases, await client.KeepAllAliveAsync(new Uri(leader.Url), leases, default));
    }

    [Theory]
    [InlineData("404 Not Found", "12345678")]
    [InlineData("200 OK", "1234567")]
    [InlineData("200 OK", "1234567812345678")]
    public async Task Any_other_response_to_a_batch_is_a_failed_request(string status, string body)
    {
        await using var peer = RawPeer.Answering($"HTTP/1.1 {status}\r\nContent-Length: {body.Length}\r\n\r\n{body}");
        using var client = new PeerClient(PeerNode.WaitTimeout, tls: null);

        await Assert.ThrowsAsync<HttpRequestException>(() => client.KeepAllAliveAsync(new Uri(peer.Url), [7], default));
    }

    [Fact]
    public async Task A_truncated_response_is_a_failed_request()
    {
        await using var peer = RawPeer.Answering(CutOff);
        using var client = new PeerClient(PeerNode.WaitTimeout, tls: null);
        var url = new Uri(peer.Url);

        await Assert.ThrowsAsync<HttpRequestException>(() => client.GetVersionsAsync(url, CancellationToken.None));
        await Assert.ThrowsAsync<HttpRequestException>(
            () => client.GetHashAsync(url, clusterId: 1, revision: 1, source: default, default));
        Assert.Null(await PeerClient.TryEachUrlAsync<int>(
            [peer.Url],
            PeerNode.WaitTimeout,
            async (each, cancellationToken) => (await client.GetVersionsAsync(each, cancellationToken)).Server.Length,
            CancellationToken.None));
    }

    [Fact]
    public async Task A_truncated_error_response_is_a_failed_request()
    {
        await using var peer = RawPeer.Answering(CutOff.Replace("200 OK", "400 Bad Request", StringComparison.Ordinal));
        using var client = new PeerClient(PeerNode.WaitTimeout, tls: null);

        await Assert.ThrowsAsync<HttpRequestException>(
            () => client.GetHashAsync(new Uri(peer.Url), clusterId: 1, revision: 1, source: default, default));
    }
}
