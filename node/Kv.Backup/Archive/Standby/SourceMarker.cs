using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Writes a <see cref="ReplacementMark"/> into the archive of a standby's source.</summary>
public sealed class SourceMarker
{
    private readonly ArchiveFolder _folder;
    private readonly IBackupFormats? _formats;
    private readonly string? _recipients;

    private SourceMarker(ArchiveFolder folder, IBackupFormats? formats, ReplacementMark blank, string? recipients) =>
        (_folder, _formats, Blank, _recipients) = (folder, formats, blank, recipients);

    /// <summary>The source's mark, before it names a successor.</summary>
    public ReplacementMark Blank { get; }

    /// <summary>The marker for the cluster that has taken the source's place after a restore or a reinstall; null if
    /// there is none. It needs a mark of its own, because retention may delete what ties it to the source.</summary>
    public SourceMarker? LaterLife { get; private set; }

    /// <exception cref="CommandFailedException">The archive is not that cluster's.</exception>
    public static async Task<SourceMarker> OpenAsync(
        ArchiveFolder folder, IBackupFormats? formats, string clusterId, CancellationToken token)
    {
        var history = new DataHistory(await ArchiveContents.ReadAsync(folder, token));
        TimelineRecord present =
            (history.LaterLivesOf(clusterId) is [.., var last] ? last : history.PresentOf(clusterId, owner: null))
            ?? throw new CommandFailedException($"{folder.Url} holds no timeline of the cluster {clusterId}");
        SourceMarker marker = await MarkerOfAsync(clusterId);
        marker.LaterLife = present.ClusterId == clusterId ? null : await MarkerOfAsync(present.ClusterId);
        return marker;

        async Task<SourceMarker> MarkerOfAsync(string id)
        {
            string? owner = (history.PresentOf(id, owner: null) ?? present).Owner;
            string? recipients = await FindRecipientsAsync(folder, history.RelatedTo(id, owner), token);
            return new(folder, formats, new ReplacementMark(SealedFile.Version, id) { Owner = owner }, recipients);
        }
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
