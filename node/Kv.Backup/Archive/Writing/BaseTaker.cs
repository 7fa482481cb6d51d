using System.Globalization;
using System.Security.Cryptography;

namespace Kv.Backup;

/// <summary>Takes the snapshots from which timelines are replayed.</summary>
internal sealed class BaseTaker(ArchiveFolder folder, IArchiveSource source, ArchiverOptions options)
{
    /// <summary>Stores a snapshot, but not yet its record, whose time the caller sets.</summary>
    /// <param name="segment">See <see cref="BaseRecord.Segment"/>.</param>
    public async Task<BaseRecord> TakeAsync(
        string timeline, ulong clusterId, long segment, CancellationToken cancellationToken)
    {
        DateTime now = ArchiveTime.Now(options.Clock);
        string name = now.ToString("yyyyMMddTHHmmssZ-", CultureInfo.InvariantCulture) + RandomId();
        using var mark = new MemoryStream("kv"u8.ToArray());
        string begun = folder.BaseKey(timeline, name, ArchiveFolder.BegunEnding);
        await folder.Store.CreateAsync(begun, StoredObject.NoMetadata, mark, cancellationToken);
        var storage = new SnapshotStorage(folder.Store, folder.BaseKey(timeline, name, ArchiveFolder.BaseEnding));
        SnapshotLabel? label = null;
        try
        {
            await source.TakeSnapshotAsync(storage, timeline, clusterId, cancellationToken);
            label = (await storage.GetAsync(cancellationToken)).Label;
        }
        finally
        {
            if (label is null && !cancellationToken.IsCancellationRequested)
                await TryDeleteAsync(folder, timeline, name, cancellationToken);
        }

        return label is { Index: > 0 and var index, Term: { } term }
            ? new BaseRecord(
                SealedFile.Version, timeline, name, index, term, label.Revision, now, label.Sha256,
                label.PlainSize ?? label.Size, segment)
            {
                Size = label.Size,
                IsUnconfirmed = label.IsUnconfirmed,
                Recipients = options.Recipients,
            }
            : throw new IOException($"{storage.Location} does not say which entry of the log it ends with");
    }

    public Task RecordAsync(BaseRecord taken, CancellationToken cancellationToken) => folder.CreateAsync(
        folder.BaseKey(taken.Timeline, taken.Name, ArchiveFolder.RecordEnding), taken, cancellationToken);

    /// <summary>Deletes a snapshot that no timeline uses, and ignores storage errors.</summary>
    public static async Task TryDeleteAsync(
        ArchiveFolder folder, string timeline, string name, CancellationToken cancellationToken)
    {
        try
        {
            await folder.DeleteBaseAsync(timeline, name, cancellationToken);
        }
        catch (IOException)
        {
            // Retention deletes the leftovers later.
        }
    }

    public static string RandomId() => RandomNumberGenerator.GetHexString(8, lowercase: true);
}
