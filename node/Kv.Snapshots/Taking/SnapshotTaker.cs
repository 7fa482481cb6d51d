using System.Security.Cryptography;
using Etcdserverpb;
using Grpc.Core;
using Kv.Primitives;
using Kv.Storage;
using Kv.Store;

namespace Kv.Snapshots;

/// <summary>Takes a snapshot of a running cluster: downloads it to a temporary file, verifies it, and only then stores
/// it. A stored snapshot with this owner is therefore always valid, so a retry that finds one is done.</summary>
public sealed class SnapshotTaker(ISnapshotStorage storage, TakeOptions options)
{
    private const int ReadBackBufferBytes = 1 << 20;

    private static readonly RealDisk Disk = new();

    private readonly string _scratch = Path.Combine(options.ScratchFolder, $"kv-snapshot-{options.OwnerUid}.db");

    /// <exception cref="CommandFailedException">No member is a suitable source.</exception>
    /// <exception cref="IOException">The snapshot could not be downloaded, verified or stored.</exception>
    public async Task<TakenSnapshot> RunAsync(CancellationToken cancellationToken)
    {
        TakenSnapshot taken = await StoreAsync(cancellationToken);
        await using var stored = new BufferedStream(await storage.ReadAsync(cancellationToken), ReadBackBufferBytes);
        string sha256 = Convert.ToHexStringLower(await SHA256.HashDataAsync(stored, cancellationToken));
        return sha256 == taken.Sha256
            ? taken
            : throw new IOException(
                $"{storage.Location} reads back with SHA-256 {sha256}, but was written with {taken.Sha256}; "
                + "check the storage and take a new snapshot");
    }

    private async Task<TakenSnapshot> StoreAsync(CancellationToken cancellationToken)
    {
        if (await FindAsync(cancellationToken) is { } earlier)
            return earlier;
        await using SnapshotDraft draft = storage.OpenDraft(_scratch);
        if (await FindAsync(cancellationToken) is { } meanwhile)
            return meanwhile;
        try
        {
            return await TakeAsync(draft, cancellationToken);
        }
        finally
        {
            draft.Delete();
        }
    }

    /// <summary>Returns the snapshot stored by an earlier attempt, or null.</summary>
    private async Task<TakenSnapshot?> FindAsync(CancellationToken cancellationToken)
    {
        StoredSnapshotInfo? info = await storage.FindAsync(cancellationToken);
        ForeignSnapshotException.ThrowIfForeign(storage.Location, info, options.OwnerUid);
        return info is { Sha256: { } sha256, Revision: { } revision }
            ? new TakenSnapshot { Revision = revision, Size = info.Size, Sha256 = sha256, Location = storage.Location }
            : null;
    }

    private async Task<TakenSnapshot> TakeAsync(SnapshotDraft draft, CancellationToken cancellationToken)
    {
        for (int attempt = 1; ; attempt++)
        {
            using SnapshotSourceSelector choice = await SnapshotSourceSelector.AskAsync(options, cancellationToken);
            SnapshotSourceMember source = choice.Fit[(attempt - 1) % choice.Fit.Count];
            try
            {
                await DownloadAsync(source, draft.File, cancellationToken);
                (string sha256, KeyValueHash history) = SnapshotVerifier.Check(Disk, draft);
                await SnapshotVerifier.CompareAsync(
                    history, choice.Fit.OrderBy(member => member == source), cancellationToken);
                return await PutAsync(draft, source, sha256, history, cancellationToken);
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

    private async Task DownloadAsync(SnapshotSourceMember source, FileStream file, CancellationToken cancellationToken)
    {
        using var silence = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        silence.CancelAfter(options.WaitTimeout);
        try
        {
            using var call = source.Maintenance.Snapshot(
                new SnapshotRequest(), await source.LogInAsync(cancellationToken), cancellationToken: silence.Token);
            file.Position = 0;
            var settled = new ThrottledFileWriter(file);
            ulong left = 0;
            while (await call.ResponseStream.MoveNext(silence.Token))
            {
                silence.CancelAfter(options.WaitTimeout);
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
        catch (RpcException fault) when (!cancellationToken.IsCancellationRequested)
        {
            throw new DownloadException(
                $"the snapshot transfer from {source.Endpoint} failed: {fault.Status.Detail} "
                + $"({fault.StatusCode})", fault);
        }
        catch (OperationCanceledException fault) when (!cancellationToken.IsCancellationRequested)
        {
            throw new DownloadException($"{source.Endpoint} sent no data for {options.WaitTimeout}", fault);
        }
    }

    private async Task<TakenSnapshot> PutAsync(
        SnapshotDraft draft,
        SnapshotSourceMember source,
        string sha256,
        KeyValueHash history,
        CancellationToken cancellationToken)
    {
        long size = draft.File.Length;
        await storage.PutAsync(
            draft, new SnapshotLabel(options.OwnerUid, sha256, history.Revision, size), cancellationToken);
        return new TakenSnapshot
        {
            Revision = history.Revision,
            Size = size,
            Sha256 = sha256,
            Location = storage.Location,
            Endpoint = source.Endpoint.AbsoluteUri,
        };
    }
}
