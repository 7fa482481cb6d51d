using System.Security.Cryptography;
using Etcdserverpb;
using Grpc.Core;
using Kv.Storage;
using Kv.Storage.Pages;
using Kv.Store;

namespace Kv.Snapshots;

/// <summary>Verifies a snapshot file. Its checksum must match, its pages must be consistent, and its key hash must
/// equal a live member's. If possible, that member is not the one that sent the snapshot.</summary>
internal static class SnapshotVerifier
{
    private const int HashBytes = 32;
    private const int SectorBytes = 512;
    private const int ChunkBytes = 1 << 20;

    private static readonly TimeSpan HashLimit = TimeSpan.FromMinutes(2);

    /// <summary>Runs the checks that need only the file.</summary>
    /// <returns>The SHA-256 of the whole file, and the hash of its key history.</returns>
    /// <exception cref="IOException">The file is corrupt.</exception>
    public static (string Sha256, KeyValueHash History) Check(RealDisk disk, SnapshotDraft draft)
    {
        string sha256 = CheckTrailer(draft.File);
        string path = draft.File.Name;
        try
        {
            using (var pages = PageFile.Open(disk, path, new PageFileOptions { ReadOnly = true }))
            {
                VerifyReport report = pages.Verify();
                if (!report.IsClean)
                    throw new IOException($"the snapshot's pages are damaged: {report.Faults[0]}");
            }

            return (sha256, HistoryHash.Compute(disk, path, revision: 0));
        }
        catch (CorruptDataException fault)
        {
            throw new IOException($"the snapshot is damaged: {fault.Message}", fault);
        }
    }

    /// <summary>Compares the snapshot's key hash with a member's hash at the same revision.</summary>
    /// <param name="members">Tried in order until one returns a comparable hash.</param>
    /// <exception cref="HistoryCompactedException">No member still has that history. Retry with a new
    /// snapshot.</exception>
    /// <exception cref="IOException">The hashes differ.</exception>
    public static async Task CompareAsync(
        KeyValueHash history, IEnumerable<SnapshotSourceMember> members, CancellationToken cancellationToken)
    {
        List<string> answers = [];
        foreach (SnapshotSourceMember member in members)
        {
            try
            {
                HashKVResponse answer = await member.Maintenance.HashKVAsync(
                    new HashKVRequest { Revision = history.Revision },
                    new CallOptions(
                        await member.LogInAsync(cancellationToken),
                        TimeProvider.System.GetUtcNow().UtcDateTime + HashLimit,
                        cancellationToken));
                if (answer.CompactRevision != history.CompactRevision)
                    answers.Add($"{member.Endpoint} has compacted at revision {answer.CompactRevision}");
                else if (answer.Hash == history.Hash)
                    return;
                else
                    throw Differs(history, member.Endpoint, answer.Hash);
            }
            catch (RpcException refused) when (!cancellationToken.IsCancellationRequested)
            {
                answers.Add($"{member.Endpoint}: {refused.Status.Detail}");
            }
        }

        throw new HistoryCompactedException(history, answers);
    }

    private static IOException Differs(KeyValueHash history, Uri endpoint, uint hash) => new(
        $"the snapshot has hash {history.Hash} at revision {history.Revision} (compacted at " +
        $"{history.CompactRevision}), but {endpoint} has hash {hash}: either the snapshot or that member is damaged");

    private static string CheckTrailer(FileStream file)
    {
        using var pages = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        using var whole = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        file.Position = 0;
        if (file.Length < HashBytes || file.Length % SectorBytes != HashBytes)
            throw new IOException($"the snapshot ({file.Length} bytes) does not end with a checksum");

        byte[] chunk = new byte[ChunkBytes];
        for (long left = file.Length - HashBytes; left > 0;)
        {
            var part = chunk.AsSpan(0, (int)Math.Min(left, ChunkBytes));
            file.ReadExactly(part);
            pages.AppendData(part);
            whole.AppendData(part);
            left -= part.Length;
        }

        byte[] trailer = new byte[HashBytes];
        file.ReadExactly(trailer);
        whole.AppendData(trailer);
        byte[] computed = pages.GetHashAndReset();
        if (!computed.AsSpan().SequenceEqual(trailer))
        {
            throw new IOException(
                $"the snapshot was damaged in transit: expected sha256 {Convert.ToHexStringLower(trailer)}, got " +
                Convert.ToHexStringLower(computed));
        }

        return Convert.ToHexStringLower(whole.GetHashAndReset());
    }
}
