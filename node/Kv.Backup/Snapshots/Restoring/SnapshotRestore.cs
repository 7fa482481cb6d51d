using Kv.Files;
using Kv.Files.Pages;
using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Restores a snapshot or an archive into a data directory without a member. If it fails, it removes what it
/// has written. If it is killed, the next run starts over; see <see cref="MemberStage"/>.</summary>
public sealed class SnapshotRestore(IDisk disk, RestoreOptions options)
{
    private readonly DataDirectory _data = new(disk, options.DataDirectory);

    public Func<string, long> FreeBytesAt { get; init; } = DiskSpaceCheck.FreeBytesAt;

    public TextWriter Warnings { get; init; } = TextWriter.Null;

    /// <summary>As in a member, a quarter of the memory is left for the key index.</summary>
    internal static PageFileOptions PageOptions =>
        new() { CacheBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4 * 3 };

    /// <summary>Restores a local file. Like etcdutl, it creates nothing but the member.</summary>
    public Task FromFileAsync(string path, SnapshotDecoding decoding, CancellationToken token)
    {
        UserFile.RequireDatabase(disk, "open", path);
        return RunAsync(async target =>
        {
            if (IsEncoded(path))
            {
                await using FileStream content = UserFile.OpenRead(path);
                await ExtractAsync(content, path, decoding, target, token);
            }
            else
            {
                SnapshotCopy.Extract(disk, path, target, options.SkipsHashCheck);
            }

            return new ReplayedFile(Source: null);
        });
    }

    /// <exception cref="CommandFailedException">The snapshot is invalid, or does not fit.</exception>
    public Task FromStoreAsync(SnapshotSource source, SnapshotDecoding decoding, CancellationToken token) =>
        RunAsync(async target =>
        {
            MakeRoom(source.Bytes);
            string sha256 = "";
            await using var hashed = new HashedStream(source.Content, (found, _) => Task.FromResult(sha256 = found));
            string pagesHash = await ExtractAsync(hashed, source.Name, decoding, target, token);

            // The embedded checksum cannot show that the file was replaced by another valid snapshot.
            if (source.Sha256.Length > 0 && source.Sha256 != sha256)
            {
                throw new CommandFailedException(
                    $"{source.Name} is not the requested snapshot: its sha256 is {sha256}, expected {source.Sha256}");
            }

            var origin = new RestoreOrigin(source.Name, pagesHash) { Link = source.Link };
            return new ReplayedFile(Source: null) { Origin = origin };
        });

    /// <summary>Restores a database that the caller writes.</summary>
    /// <param name="write">Gets the file's path.</param>
    public async Task RunAsync(Func<string, Task<ReplayedFile>> write)
    {
        using var stage = new MemberStage(disk, options, _data.RestoreStage);
        try
        {
            stage.Begin(_data.InnerStandby);
            ReplayedFile file = await write(stage.PageFile);
            var writer = new MemberWriter(disk, file.Options ?? options, stage, Warnings);
            writer.Write(file);
            stage.Commit(file.Origin, writer.ClusterId);
        }
        catch
        {
            stage.Abandon();
            throw;
        }
    }

    /// <summary>Call it within <see cref="RunAsync"/>, before a database of this size is downloaded.</summary>
    /// <exception cref="CommandFailedException">The database does not fit.</exception>
    public void MakeRoom(long bytes)
    {
        // Releases up to 10.4.0 staged beside the directory. After their promotion, a standby's database may be there.
        if (disk.DirectoryExists(_data.Files.Partial) && !disk.DirectoryExists(_data.Files.Standby))
            disk.DeleteDirectory(_data.Files.Partial);
        using var stage = new MemberStage(disk, options, _data.RestoreStage);
        stage.RequireSpace(FreeBytesAt, bytes);
    }

    private async Task<string> ExtractAsync(
        Stream content, string name, SnapshotDecoding decoding, string target, CancellationToken token)
    {
        await using Stream plain = await decoding.OpenAsync(content, name, token);
        return await SnapshotCopy.ExtractAsync(disk, plain, name, target, options.SkipsHashCheck, token);
    }

    private bool IsEncoded(string path)
    {
        using IFile file = disk.Open(path, FileAccessMode.Read);
        Span<byte> start = stackalloc byte[SnapshotDecoding.StartBytes];
        return SnapshotDecoding.IsEncoded(start[..file.Read(0, start)]);
    }
}
