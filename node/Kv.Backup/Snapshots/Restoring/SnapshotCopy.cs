using System.Security.Cryptography;
using Kv.Files;
using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Extracts the page file from a snapshot file.
/// <code>
/// 0                     multiple of 512        + 32
/// | page file ..................... | SHA-256 of that |
/// </code>
/// A page file that was copied from a data directory has no checksum.</summary>
internal static class SnapshotCopy
{
    private const int HashLength = 32;
    private const int SectorBytes = 512;
    private const int ChunkBytes = 1 << 20;

    // Unwritten pages count towards a container's memory limit, and cannot be reclaimed.
    private const long UnsyncedBytesMax = 32 << 20;

    /// <summary>Copies the pages to a new file, and deletes that file if the checksum does not match.</summary>
    public static void Extract(IDisk disk, string source, string target, bool skipsHashCheck)
    {
        using var snapshot = disk.Open(source, FileAccessMode.Read);
        bool hasHash = snapshot.Length % SectorBytes == HashLength;
        if (!hasHash && !skipsHashCheck)
            throw new CommandFailedException("snapshot missing hash but --skip-hash-check=false");

        long length = hasHash ? snapshot.Length - HashLength : snapshot.Length;
        RefuseIfEmpty(source, length);
        byte[] computed;
        using (var pages = disk.Open(target, FileAccessMode.Create))
        {
            computed = Copy(snapshot, pages, length);
            pages.Sync();
        }

        byte[] stored = new byte[HashLength];
        if (hasHash && !skipsHashCheck && snapshot.Read(length, stored) == HashLength)
            RefuseIfWrong(disk, target, stored, computed);
    }

    /// <summary>Copies the pages from a stream to a new file. The length is not known in advance, so the last bytes
    /// read are always held back in case they are the checksum.</summary>
    /// <returns>The SHA-256 of the pages, in hexadecimal.</returns>
    public static async Task<string> ExtractAsync(
        IDisk disk, Stream source, string name, string target, bool skipsHashCheck, CancellationToken cancellationToken)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        using IFile pages = disk.Open(target, FileAccessMode.Create);
        byte[] chunk = new byte[ChunkBytes];
        int held = 0;
        long offset = 0;
        while (true)
        {
            int count = await source.ReadAtLeastAsync(
                chunk.AsMemory(held), chunk.Length - held, throwOnEndOfStream: false, cancellationToken);
            bool isEnd = held + count < chunk.Length;
            int certain = Math.Max(0, held + count - HashLength);
            Append(chunk.AsSpan(0, certain));
            chunk.AsSpan(certain, held + count - certain).CopyTo(chunk);
            held = held + count - certain;
            if (isEnd)
                break;
        }

        bool hasHash = held == HashLength && offset % SectorBytes == 0;
        RefuseIfEmpty(name, hasHash ? offset : offset + held);
        if (!hasHash && !skipsHashCheck)
        {
            throw new CommandFailedException(
                $"{name} is truncated or is not a snapshot: its size ({offset + held} bytes) is not a whole number of "
                + "pages plus a checksum");
        }

        if (!hasHash)
            Append(chunk.AsSpan(0, held));
        pages.Sync();
        byte[] computed = hash.GetHashAndReset();
        if (hasHash && !skipsHashCheck)
            RefuseIfWrong(disk, target, chunk[..HashLength], computed);
        return Convert.ToHexStringLower(computed);

        void Append(ReadOnlySpan<byte> bytes)
        {
            hash.AppendData(bytes);
            pages.Write(offset, bytes);
            if (offset / UnsyncedBytesMax != (offset + bytes.Length) / UnsyncedBytesMax)
                pages.Sync();
            offset += bytes.Length;
            WorkWatch.Note(WorkUnit.WrittenByte, bytes.Length);
        }
    }

    // Without pages, the restore would create an empty database and succeed.
    private static void RefuseIfEmpty(string name, long pageBytes)
    {
        if (pageBytes == 0)
            throw new CommandFailedException($"{name} is empty");
    }

    private static void RefuseIfWrong(IDisk disk, string target, byte[] stored, byte[] computed)
    {
        if (stored.SequenceEqual(computed))
            return;
        disk.DeleteFile(target);
        throw new CommandFailedException(
            $"expected sha256 {Convert.ToHexStringLower(stored)}, got {Convert.ToHexStringLower(computed)}");
    }

    /// <summary>Returns the SHA-256 of the copied bytes.</summary>
    private static byte[] Copy(IFile source, IFile target, long length)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        byte[] chunk = new byte[ChunkBytes];
        for (long offset = 0; offset < length;)
        {
            int count = source.Read(offset, chunk.AsSpan(0, (int)Math.Min(ChunkBytes, length - offset)));
            if (count == 0)
            {
                CorruptDataException.Throw(
                    DamagedPart.Other, $"{source.Path} at offset {offset}", "the file is truncated");
            }

            hash.AppendData(chunk, 0, count);
            target.Write(offset, chunk.AsSpan(0, count));
            if (offset / UnsyncedBytesMax != (offset + count) / UnsyncedBytesMax)
                target.Sync();
            offset += count;
            WorkWatch.Note(WorkUnit.WrittenByte, count);
        }

        return hash.GetHashAndReset();
    }
}
