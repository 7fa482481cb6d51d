using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Writes a <see cref="ReplacementMark"/> into the archive of a standby's source.</summary>
public sealed class SourceMarker
{
    private readonly ArchiveFolder _folder;
    private readonly IBackupFormats? _formats;
    private readonly string? _recipients;

    private SourceMarker(ArchiveFolder folder, IBackupFormats? formats, TimelineRecord source, string? recipients)
    {
        (_folder, _formats, _recipients) = (folder, formats, recipients);
        Blank = new ReplacementMark(SealedFile.Version, source.ClusterId) { Owner = source.Owner };
    }

    /// <summary>The source's mark, before it names a successor.</summary>
    public ReplacementMark Blank { get; }

    /// <summary>The marker for the cluster that has taken the source's place after a reinstall; null if there is none.
    /// That cluster has another owner, so it needs a mark of its own to be stopped.</summary>
    public SourceMarker? Reinstalled { get; private init; }

    /// <exception cref="CommandFailedException">The archive is not that cluster's.</exception>
    public static async Task<SourceMarker> OpenAsync(
        ArchiveFolder folder, IBackupFormats? formats, string clusterId, CancellationToken token)
    {
        var history = new DataHistory(await ArchiveContents.ReadAsync(folder, token));
        IReadOnlyList<Timeline> line = history.RelatedTo(clusterId, owner: null);
        TimelineRecord source = line.LastOrDefault(each => each.Record!.ClusterId == clusterId)?.Record
            ?? throw new CommandFailedException($"{folder.Url} holds no timeline of the cluster {clusterId}");

        SourceMarker? reinstalled = null;
        if (history.LaterLivesOf(source) is [.., var present] && !line.Any(each => each.Id == present.Id))
        {
            IReadOnlyList<Timeline> presentLine = history.RelatedTo(present.ClusterId, present.Owner);
            reinstalled = new(folder, formats, present, await FindRecipientsAsync(folder, presentLine, token));
        }

        string? recipients = await FindRecipientsAsync(folder, line, token);
        return new SourceMarker(folder, formats, source, recipients) { Reinstalled = reinstalled };
    }

    /// <summary>Returns the keys for which the archiver of these timelines has encrypted last: empty if it does not
    /// encrypt, and null if that is not known.</summary>
    private static async Task<string?> FindRecipientsAsync(
        ArchiveFolder folder, IReadOnlyList<Timeline> line, CancellationToken token)
    {
        if (line.LastOrDefault(each => each.Bases.Count > 0) is not { } newest)
            return null;

        // Before 10.4.0, only the bases named their recipients.
        LogEnd end = (await TimelineWindow.ReadAsync(folder, newest, token)).End;
        return end.Recipients ?? (end.Source is null ? newest.Bases[^1].Recipients : "");
    }

    /// <summary>Predicts the archiver's verdict from the keys that it has used last.</summary>
    public bool Stops(ReplacementMark mark) => _recipients is not null && mark.Stops(_recipients, _formats);

    /// <summary>Can be repeated.</summary>
    /// <returns>Whether the archive now has a mark that stops the source.</returns>
    public async Task<bool> WriteAsync(ReplacementMark mark, CancellationToken token)
    {
        foreach (string key in _folder.MarkKeys(mark.ClusterId))
        {
            bool isCreated = mark.ReplacedBy is null
                ? await CreateEmptyAsync(key, token)
                : await _folder.CreateAsync(key, mark, token);
            if (isCreated)
                return Stops(mark);
            if ((await ReplacementMark.ReadAsync(_folder, mark.ClusterId, token)).Any(Stops))
                return true;
            if (!Stops(mark))
                break;
        }

        return false;
    }

    /// <summary>Proves the right to write a mark, without writing one.</summary>
    /// <exception cref="StoreDeniedException">The credentials lack it.</exception>
    public async Task ProbeAsync(CancellationToken token)
    {
        // The name is new, because a store may report an existing file before it checks the right.
        string key = _folder.ProbeKey(BaseTaker.RandomId());
        await CreateEmptyAsync(key, token);
        try
        {
            await _folder.DeleteAsync(key, token);
        }
        catch (IOException)
        {
            // A mark needs no right to delete, and every release ignores the file.
        }
    }

    private async Task<bool> CreateEmptyAsync(string key, CancellationToken token)
    {
        using var content = new MemoryStream("kv"u8.ToArray());
        return await _folder.Store.CreateAsync(key, StoredObject.NoMetadata, content, token);
    }
}
