using System.Security.Cryptography;
using Etcdserverpb;
using Grpc.Core;
using Kv.Primitives;
using Kv.Storage;
using Kv.Store;

namespace Kv.Snapshots;

/// <summary>Takes a snapshot of a running cluster: downloads it to a temporary file, verifies it, and only then stores
/// it. A stored snapshot with this owner is therefore always valid, so a retry that finds one is done.</summary>
public sealed class SnapshotTaker(ISnapshotStorage place, TakeOptions options)
{
    private const int ReadBackBufferBytes = 1 << 20;

    private static readonly RealDisk Disk = new();

    private readonly string _scratch = Path.Combine(options.ScratchFolder, $"kv-snapshot-{options.OwnerUid}.db");

    /// <exception cref="CommandFailedException">No member is a suitable source.</exception>
    /// <exception cref="IOException">The snapshot could not be downloaded, verified or stored.</exception>
    public async Task<TakenSnapshot> RunAsync(CancellationToken stop)
    {
        TakenSnapshot taken = await StoreAsync(stop);
        await using var stored = new BufferedStream(await place.ReadAsync(stop), ReadBackBufferBytes);
        string sha256 = Convert.ToHexStringLower(await SHA256.HashDataAsync(stored, stop));
        return sha256 == taken.Sha256
            ? taken
            : throw new IOException(
                $"{place.Location} reads back with SHA-256 {sha256}, but was written with {taken.Sha256}; "
                + "check the storage and take a new snapshot");
    }

    private async Task<TakenSnapshot> StoreAsync(CancellationToken stop)
    {
        if (await FindAsync(stop) is { } earlier)
            return earlier;
        await using SnapshotDraft draft = place.OpenDraft(_scratch);
        if (await FindAsync(stop) is { } meanwhile)
            return meanwhile;
        try
        {
            return await TakeAsync(draft, stop);
        }
        finally
        {
            draft.Delete();
        }
    }

    /// <summary>Returns the snapshot stored by an earlier attempt, or null.</summary>
    private async Task<TakenSnapshot?> FindAsync(CancellationToken stop)
    {
        StoredSnapshotInfo? found = await place.FindAsync(stop);
        ForeignSnapshotException.ThrowIfForeign(place.Location, found, options.OwnerUid);
        return found is { Sha256: { } sha256, Revision: { } revision }
            ? new TakenSnapshot { Revision = revision, Size = found.Size, Sha256 = sha256, Location = place.Location }
            : null;
    }

    private async Task<TakenSnapshot> TakeAsync(SnapshotDraft draft, CancellationToken stop)
    {
        for (int attempt = 1; ; attempt++)
        {
            using SnapshotSourceSelector choice = await SnapshotSourceSelector.AskAsync(options, stop);
            SnapshotSourceMember source = choice.Fit[(attempt - 1) % choice.Fit.Count];
            try
            {
                await DownloadAsync(source, draft.File, stop);
                (string sha256, KeyValueHash history) = SnapshotVerifier.Check(Disk, draft);
                await SnapshotVerifier.CompareAsync(history, choice.Fit.OrderBy(member => member == source), stop);
                return await PutAsync(draft, source, sha256, history, stop);
            }
            catch (Exception fault) when (IsTransient(fault) && attempt < options.AttemptsMax)
            {
                await Console.Error.WriteLineAsync(
                    $"attempt {attempt} of {options.AttemptsMax} with {source.Endpoint} failed: {fault.Message}");
            }
        }
    }

    /// <summary>Whether a retry, possibly with another member, could succeed. Storage errors are excluded, because the
    /// storage does its own retries.</summary>
    private static bool IsTransient(Exception fault) => fault is HistoryCompactedException or DownloadException;

    private async Task DownloadAsync(SnapshotSourceMember source, FileStream file, CancellationToken stop)
    {
        using var silence = CancellationTokenSource.CreateLinkedTokenSource(stop);
        silence.CancelAfter(options.Patience);
        try
        {
            using var call = source.Maintenance.Snapshot(
                new SnapshotRequest(), await source.LogInAsync(stop), cancellationToken: silence.Token);
            file.Position = 0;
            var settled = new ThrottledFileWriter(file);
            ulong left = 0;
            while (await call.ResponseStream.MoveNext(silence.Token))
            {
                silence.CancelAfter(options.Patience);
                SnapshotResponse piece = call.ResponseStream.Current;
                await settled.WriteAsync(piece.Blob.Memory, silence.Token);
                left = piece.RemainingBytes;
            }

            if (left != 0)
            {
                throw new DownloadException(
                    $"the snapshot from {source.Endpoint} is truncated: {left} bytes are missing");
            }

            LargeFileDeleter.Shorten(file, file.Position); // an earlier attempt may have written more
        }
        catch (RpcException fault) when (UserLogin.IsDenied(fault))
        {
            throw UserLogin.Denial(source.Endpoint, fault);
        }
        catch (RpcException fault) when (!stop.IsCancellationRequested)
        {
            throw new DownloadException(
                $"the snapshot transfer from {source.Endpoint} failed: {fault.Status.Detail} "
                + $"({fault.StatusCode})", fault);
        }
        catch (OperationCanceledException fault) when (!stop.IsCancellationRequested)
        {
            throw new DownloadException($"{source.Endpoint} sent no data for {options.Patience}", fault);
        }
    }

    private async Task<TakenSnapshot> PutAsync(
        SnapshotDraft draft, SnapshotSourceMember source, string sha256, KeyValueHash history, CancellationToken stop)
    {
        long size = draft.File.Length;
        await place.PutAsync(draft, new SnapshotLabel(options.OwnerUid, sha256, history.Revision, size), stop);
        return new TakenSnapshot
        {
            Revision = history.Revision,
            Size = size,
            Sha256 = sha256,
            Location = place.Location,
            Endpoint = source.Endpoint.AbsoluteUri,
        };
    }
}
