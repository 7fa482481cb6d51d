using System.IO.Pipelines;
using Etcdserverpb;
using Grpc.Core;
using Kv.Client;
using Kv.Files;
using Kv.Primitives;
using Kv.Store;

namespace Kv.Backup;

/// <summary>Takes a snapshot of a running cluster, without a local copy.
/// <code>
/// member ──► scan ──► compress ──► encrypt ──► pipe ──► store
/// </code>
/// The pipe ends only after the snapshot has been checked, and the store needs that end to make it appear. A stored
/// snapshot with this owner is therefore always whole, so a retry that finds one is done.</summary>
public sealed class SnapshotTaker(SnapshotStorage storage, TakeOptions options)
{
    // The next part is prepared while one is uploaded.
    private static readonly PipeOptions Buffering = new(
        pauseWriterThreshold: StoreSettings.PartBytes,
        resumeWriterThreshold: StoreSettings.PartBytes / 2,
        minimumSegmentSize: 64 << 10,
        useSynchronizationContext: false);

    private long _plainBytes;

    /// <exception cref="CommandFailedException">No member is a suitable source.</exception>
    /// <exception cref="IOException">The snapshot is damaged, or could not be downloaded or stored.</exception>
    public async Task<TakenSnapshot> RunAsync(CancellationToken cancellationToken)
    {
        (StoredSnapshotInfo info, Uri? source) =
            await storage.FindOwnAsync(options.OwnerUid, cancellationToken) is { } earlier
                ? (earlier, null)
                : await TakeAsync(cancellationToken);
        await storage.ReadBackAsync(info, cancellationToken);
        return TakenSnapshot.Of(storage.Location, info) with { Endpoint = source?.AbsoluteUri };
    }

    private async Task<(StoredSnapshotInfo, Uri?)> TakeAsync(CancellationToken cancellationToken)
    {
        // The operator of release 10.6.0 verifies a file this way if the image's tag names no release.
        if (options.Endpoints.Count == 0)
        {
            throw new MissingSnapshotException(
                storage.Location, "no such object, and no member responded because --endpoints is empty");
        }

        for (int attempt = 1; ; attempt++)
        {
            using SnapshotSourceSelector choice = await SnapshotSourceSelector.AskAsync(options, cancellationToken);
            SnapshotSourceMember source = choice.Fit[(attempt - 1) % choice.Fit.Count];
            var verifier = new SnapshotVerifier([.. choice.Fit.OrderBy(member => member == source)]);
            await verifier.AskEarlyAsync(cancellationToken);
            try
            {
                var current = new Attempt(source, verifier, IsLast: attempt >= options.AttemptsMax);
                return (await StoreAsync(current, cancellationToken), source.Endpoint);
            }
            catch (Exception fault) when (IsTransient(fault) && attempt < options.AttemptsMax)
            {
                await options.Log.WriteLineAsync(
                    $"attempt {attempt} of {options.AttemptsMax} with {source.Endpoint} failed: {fault.Message}",
                    CancellationToken.None);
            }
        }
    }

    /// <summary>Whether a retry, possibly with another member, could succeed. Storage errors are excluded, because the
    /// storage does its own retries.</summary>
    private static bool IsTransient(Exception fault) => fault is UnconfirmedException or DownloadException;

    private async Task<StoredSnapshotInfo> StoreAsync(Attempt attempt, CancellationToken cancellationToken)
    {
        var pipe = new Pipe(Buffering);
        using var stored = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        SnapshotLabel? facts = null;
        Task producing = ProduceAsync();
        try
        {
            return await storage.PutAsync(
                options.OwnerUid,
                pipe.Reader.AsStream(),
                (sha256, size) => facts! with { Sha256 = sha256, Size = size },
                cancellationToken,
                () => Volatile.Read(ref _plainBytes));
        }
        finally
        {
            await stored.CancelAsync();
            await pipe.Reader.CompleteAsync();
            await producing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); // The pipe has reported it.
        }

        async Task ProduceAsync()
        {
            Exception? failure = null;
            try
            {
                facts = await VerifyIntoAsync(pipe.Writer.AsStream(leaveOpen: true), attempt, stored.Token);
            }
            catch (Exception fault)
            {
                failure = fault is CorruptDataException ? new IOException(fault.Message, fault) : fault;
                throw;
            }
            finally
            {
                await pipe.Writer.CompleteAsync(failure);
            }
        }
    }

    /// <returns>The label, without the hash and size of the stored file.</returns>
    private async Task<SnapshotLabel> VerifyIntoAsync(
        Stream output, Attempt attempt, CancellationToken cancellationToken)
    {
        DateTime began = TimeProvider.System.GetUtcNow().UtcDateTime;
        long start = TimeProvider.System.GetTimestamp();
        using var scan = new SnapshotScan(options.ScratchFolder, options.NoteBytesMax);
        await using (Stream encoded = options.Encoder?.Invoke(output) ?? output)
            await DownloadAsync(attempt.Source, scan, encoded, cancellationToken);
        scan.Finish();
        (ulong index, ulong term) = scan.ReadLastEntry();
        KeyValueHash latest = scan.HashAt(0);
        string? doubt = await attempt.Verifier.CompareAsync(scan, latest, cancellationToken);
        if (doubt is not null && !attempt.IsLast && TimeProvider.System.GetElapsedTime(start) < options.RetakeWithin)
            throw new UnconfirmedException(doubt);
        if (doubt is not null)
            await options.Log.WriteLineAsync($"the snapshot is kept as unconfirmed: {doubt}", CancellationToken.None);
        return new SnapshotLabel(options.OwnerUid, "", latest.Revision, 0)
        {
            IsUnconfirmed = doubt is not null,
            Time = began,
            Index = index,
            Term = term,
            ClusterId = $"{attempt.Source.ClusterId:x}",
            PlainSize = options.Encoder is null ? null : scan.Length,
            Recipients = options.Recipients.Count > 0 ? options.Recipients : null,
        };
    }

    private async Task DownloadAsync(
        SnapshotSourceMember source, SnapshotScan scan, Stream output, CancellationToken cancellationToken)
    {
        using var silence = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        silence.CancelAfter(options.WaitTimeout);
        try
        {
            using var call = source.Maintenance.Snapshot(
                new SnapshotRequest(), await source.LogInAsync(cancellationToken), cancellationToken: silence.Token);
            ulong left = 0;
            while (await call.ResponseStream.MoveNext(silence.Token))
            {
                silence.CancelAfter(Timeout.InfiniteTimeSpan); // Waiting for the store is not the member's silence.
                SnapshotResponse piece = call.ResponseStream.Current;
                scan.Append(piece.Blob.Span);
                Volatile.Write(ref _plainBytes, scan.Length + (long)piece.RemainingBytes);
                await output.WriteAsync(piece.Blob.Memory, cancellationToken);
                left = piece.RemainingBytes;
                silence.CancelAfter(options.WaitTimeout);
            }

            if (left != 0)
            {
                throw new DownloadException(
                    $"the snapshot from {source.Endpoint} is truncated: {left} bytes are missing");
            }
        }
        catch (RpcException fault) when (Logins.IsDenied(fault))
        {
            throw UserLogin.Denial(source.Endpoint, fault);
        }
        catch (Exception fault) when (fault is RpcException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw new DownloadException(
                fault is RpcException { Status: var status } && !silence.IsCancellationRequested
                    ? $"the snapshot transfer from {source.Endpoint} failed: {status.Detail} ({status.StatusCode})"
                    : $"{source.Endpoint} sent no data for {options.WaitTimeout}",
                fault);
        }
    }

    private sealed record Attempt(SnapshotSourceMember Source, SnapshotVerifier Verifier, bool IsLast);
}
