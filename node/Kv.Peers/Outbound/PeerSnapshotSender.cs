using System.Diagnostics.CodeAnalysis;
using Kv.Files;
using Kv.Primitives;
using Kv.Raft;

namespace Kv.Peers.Outbound;

/// <summary>Sends snapshots to one peer.</summary>
/// <param name="slots">Limits concurrent snapshot transfers across all peers.</param>
internal sealed class PeerSnapshotSender(PeerScope peer, ConcurrencyLimit slots)
{
    private const string Path = "/raft/snapshot";
    private const int RestFactor = 2;

    // Well below the time after which the operator restarts a member that receives nothing.
    private static readonly TimeSpan RestMax = TimeSpan.FromMinutes(1);

    private readonly TaskSet _sending = new();
    private readonly TimeProvider _time = peer.Options.Time;
    private int _failuresInARow;

    /// <summary>Starts sending in the background. At the end, disposes the snapshot and reports the result to Raft.
    /// </summary>
    public void Send(IOutgoingSnapshot snapshot, CancellationToken cancellationToken)
    {
        if (slots.TryTake())
        {
            _sending.Add(Task.Run(() => SendAsync(snapshot, cancellationToken), CancellationToken.None));
            return;
        }

        using (snapshot)
            NoteFailure(snapshot.Message, "too many snapshot transfers are in progress");
        peer.Transport.Member.ReportSnapshot(peer.Id, isSuccess: false);
    }

    public Task WhenAllAsync() => _sending.WhenAllAsync();

    private async Task SendAsync(IOutgoingSnapshot snapshot, CancellationToken cancellationToken)
    {
        long begin = _time.GetTimestamp();
        if (await TrySendAsync(snapshot, cancellationToken))
        {
            Volatile.Write(ref _failuresInARow, 0);
            return;
        }

        // Raft repeats a snapshot as soon as it hears of the failure. Without a rest, a peer whose volume is full would
        // take all that the leader's disk can read.
        if (Interlocked.Increment(ref _failuresInARow) > 1)
        {
            var rest = TimeSpan.FromTicks(Math.Min(RestFactor * _time.GetElapsedTime(begin).Ticks, RestMax.Ticks));
            await Task.Delay(rest, _time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        peer.Transport.Member.ReportSnapshot(peer.Id, isSuccess: false);
    }

    [SuppressMessage("Design", "CA1031:Do not catch general exception types",
        Justification = "Top of a task: whatever happens to a snapshot, Raft must hear of its end.")]
    private async Task<bool> TrySendAsync(IOutgoingSnapshot snapshot, CancellationToken cancellationToken)
    {
        long begin = _time.GetTimestamp();
        bool isSent = false;
        peer.Options.Observer.OnSnapshotSendBegan(peer.Id);
        try
        {
            await PostAsync(snapshot, cancellationToken);
            isSent = true;
            peer.Transport.Member.ReportSnapshot(peer.Id, isSuccess: true);
            PeerLog.SentSnapshot(
                peer.Log, IndexOf(snapshot.Message), peer.Id, snapshot.Bytes, _time.GetElapsedTime(begin));
        }
        catch (Exception fault)
        {
            if (fault.GetBaseException() is CorruptDataException damage)
                peer.Options.OnDamage?.Invoke("a snapshot for a peer", damage);
            NoteFailure(snapshot.Message, fault.Message);
        }
        finally
        {
            snapshot.Dispose();
            slots.Return();
            peer.Options.Observer.OnSnapshotSendEnded(peer.Id, isSent, _time.GetElapsedTime(begin));
        }

        return isSent;
    }

    private async Task PostAsync(IOutgoingSnapshot snapshot, CancellationToken cancellationToken)
    {
        if (peer.Urls.Pick() is not { } url)
            throw new HttpRequestException("the peer has no URL");
        PeerLog.SendingSnapshot(peer.Log, IndexOf(snapshot.Message), peer.Id, snapshot.Bytes);
        TimeSpan answerTimeout = peer.Options.SnapshotAnswerTimeout * (1 + (snapshot.Bytes >> 30));
        using var stalled = new LinkedTimeout(_time, cancellationToken);
        try
        {
            OnProgress(isAllSent: false);
            using HttpRequestMessage request = peer.Transport.Http.Create(HttpMethod.Post, url, Path);
            request.Content = new SnapshotContent(snapshot, peer.Options.Style, OnProgress);
            using HttpResponseMessage response = await peer.Transport.Http.SendAsync(request, stalled.Token);
            if (await PeerResponseReader.FindFaultAsync(response, peer, stalled.Token) is { } fault)
                throw new HttpRequestException(fault);
        }
        catch
        {
            peer.Urls.Avoid(url);
            throw;
        }

        void OnProgress(bool isAllSent) =>
            stalled.CancelAfter(isAllSent ? answerTimeout : peer.Options.SnapshotStallTimeout);
    }

    private void NoteFailure(Message message, string error)
    {
        PeerLog.FailedToSendSnapshot(peer.Log, IndexOf(message), peer.Id, error);
        peer.OnLost();
    }

    private static ulong IndexOf(Message message) => message.Snapshot?.Id.Index ?? 0;
}
