using System.Buffers;
using System.Globalization;
using System.Net;
using Kv.Files.Log;
using Kv.Replication;

namespace Kv.Peers.Outbound;

/// <summary>Sends the requests with which members find and repair damage. A missing or incomplete response throws
/// <see cref="HttpRequestException"/>.</summary>
public sealed class PeerRepairClient(PeerClient client, LogMetadata self)
{
    private const int PieceBytes = 256 * 1024;

    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Asks a peer to check its data. Returns true if the peer is damaged and will repair itself. etcd does
    /// not know the request, which counts as false.</summary>
    /// <param name="revision">See <see cref="IPeerRepairs.CheckAsync"/>.</param>
    public async Task<bool> AskToCheckAsync(Uri peer, long? revision, CancellationToken cancellationToken)
    {
        string path = revision is null
            ? "/members/check"
            : string.Create(CultureInfo.InvariantCulture, $"/members/check?revision={revision}");
        using HttpResponseMessage response =
            await client.SendInClusterAsync(HttpMethod.Post, peer, path, self.ClusterId, null, cancellationToken);
        return response.StatusCode switch
        {
            HttpStatusCode.ServiceUnavailable => true,
            HttpStatusCode.NoContent or HttpStatusCode.NotFound => false,
            _ => throw new HttpRequestException($"the peer returned HTTP status {(int)response.StatusCode}"),
        };
    }

    /// <summary>Returns null if the peer has none, as etcd and releases before 10.4.0.</summary>
    public async Task<StateReport?> GetStatesAsync(Uri peer, CancellationToken cancellationToken)
    {
        using HttpResponseMessage response = await client.SendInClusterAsync(
            HttpMethod.Get, peer, "/members/states?rights=true", self.ClusterId, null, cancellationToken);
        return response.StatusCode == HttpStatusCode.OK
            ? StateReport.Decode(await PeerClient.ReadAsync(response, cancellationToken))
            : null;
    }

    /// <summary>Asks for a <see cref="RepairStep.Barrier"/>.</summary>
    /// <returns>Its index, or else the reason for a permanent refusal. A temporary refusal throws.</returns>
    public async Task<(ulong? Index, string? Refusal)> AskForBarrierAsync(Uri peer, CancellationToken cancellationToken)
    {
        string path = $"/members/barrier?member={PeerHeaders.ToText(self.NodeId)}";
        using HttpResponseMessage response =
            await client.SendInClusterAsync(HttpMethod.Post, peer, path, self.ClusterId, null, cancellationToken);
        if (response.StatusCode != HttpStatusCode.OK)
            return (null, await ReadRefusalAsync(response, cancellationToken));
        return ulong.TryParse(await PeerClient.ReadAsync(response, cancellationToken), out ulong index) && index > 0
            ? (index, null)
            : throw new HttpRequestException("its answer is not an index");
    }

    /// <summary>Writes a peer's database file to <paramref name="file"/>.</summary>
    /// <param name="received">Gets the number of bytes so far.</param>
    /// <returns>Null on success, or else the reason for a permanent refusal. A temporary refusal throws.</returns>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public async Task<string?> FetchAsync(
        Uri peer, IIncomingSnapshot file, Action<long> received, CancellationToken cancellationToken)
    {
        using var stalled = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        stalled.CancelAfter(StallTimeout);
        try
        {
            string path = $"/members/database?member={PeerHeaders.ToText(self.NodeId)}";
            using HttpResponseMessage response =
                await client.SendInClusterAsync(HttpMethod.Get, peer, path, self.ClusterId, null, stalled.Token);
            if (response.StatusCode != HttpStatusCode.OK)
                return await ReadRefusalAsync(response, stalled.Token);
            await using Stream body = await response.Content.ReadAsStreamAsync(stalled.Token);
            await CopyAsync(body, file, received, stalled);
            return null;
        }
        catch (OperationCanceledException fault) when (!cancellationToken.IsCancellationRequested)
        {
            throw new HttpRequestException("it does not answer in time", fault);
        }
    }

    private static async Task<string> ReadRefusalAsync(HttpResponseMessage response, CancellationToken stalled)
    {
        if (response.StatusCode == HttpStatusCode.NotFound)
            return "it is etcd or an earlier release, which sends no database";
        string error = await PeerClient.MapTruncationAsync(PeerResponseReader.ReadErrorAsync(response, stalled));
        return response.StatusCode is HttpStatusCode.Gone or HttpStatusCode.PreconditionFailed
            ? error
            : throw new HttpRequestException(error);
    }

    private static async Task CopyAsync(
        Stream body, IIncomingSnapshot file, Action<long> received, CancellationTokenSource stalled)
    {
        byte[] piece = new byte[PieceBytes];
        long total = 0;
        while (true)
        {
            stalled.CancelAfter(StallTimeout);
            int length = await PeerClient.MapTruncationAsync(body.ReadAsync(piece, stalled.Token).AsTask());
            if (length == 0)
                return;
            await file.WriteAsync(new ReadOnlySequence<byte>(piece, 0, length));
            total += length;
            received(total);
        }
    }
}
