using System.Globalization;
using System.Text;

namespace Kv.Backup;

/// <summary>Says that a standby has taken over from a cluster. Any file at <see cref="ArchiveFolder.ReplacedKey"/> is a
/// mark, and makes the cluster's archiver warn. The cluster stops only for a mark that names its successor and, if the
/// archive is encrypted, is signed with one of the archive's private keys.</summary>
/// <param name="ClusterId">The replaced cluster, in hexadecimal.</param>
public sealed record ReplacementMark(int Version, string ClusterId) : IArchiveRecord
{
    private const int BytesMax = 64 << 10;

    /// <summary>The new cluster's ID; null if the file is damaged or says nothing, as those of 10.4.0 do.</summary>
    public string? ReplacedBy { get; init; }

    /// <summary>The last revision of the replaced cluster that the new one has.</summary>
    public long? Revision { get; init; }

    /// <summary>The <see cref="TimelineRecord.Owner"/> of the replaced cluster.</summary>
    public string? Owner { get; init; }

    /// <summary>A signature for each recipient whose private key the writer had.</summary>
    public IReadOnlyDictionary<string, string>? Signatures { get; init; }

    /// <summary>Like <see cref="Signatures"/>, but these also cover the URL of the archive, so they are worthless in a
    /// copy of the mark in another folder. Releases before 10.6.0 write none.</summary>
    public IReadOnlyDictionary<string, string>? FolderSignatures { get; init; }

    /// <summary>Reads a cluster's marks, oldest first. There are none, one or two.</summary>
    public static async Task<IReadOnlyList<ReplacementMark>> ReadAsync(
        ArchiveFolder folder, string clusterId, CancellationToken token)
    {
        List<ReplacementMark> marks = [];
        foreach (string key in folder.MarkKeys(clusterId))
        {
            if (await folder.Store.FindAsync(key, token) is not { } found)
                break;
            ArraySegment<byte>? bytes = found.Size > BytesMax ? null : await folder.Store.TryReadAsync(found, token);
            marks.Add(TryParse(bytes, clusterId) ?? new ReplacementMark(SealedFile.Version, clusterId));
        }

        return marks;
    }

    /// <param name="folderUrl">The archive into which the mark will be written.</param>
    public ReplacementMark Sign(IBackupFormats formats, string? identities, string folderUrl) => this with
    {
        Signatures = formats.Sign(ToSignedText(), identities),
        FolderSignatures = formats.Sign(ToSignedText(folderUrl), identities),
    };

    /// <summary>Whether the successor that the mark names is one of these clusters.</summary>
    public bool NamesOneOf(IEnumerable<string> clusterIds) => clusterIds.Any(id => id == ReplacedBy);

    /// <summary>Whether the mark stops a cluster whose archive is encrypted for these keys.</summary>
    /// <param name="recipients">See <see cref="ArchiverOptions.Recipients"/>.</param>
    public bool Stops(string recipients, IBackupFormats? formats) =>
        ReplacedBy is not null && (recipients is "" || IsSigned(Signatures, ToSignedText(), recipients, formats));

    /// <summary>Whether the mark was signed for this very archive, with one of its private keys.</summary>
    public bool IsSignedFor(string folderUrl, string recipients, IBackupFormats? formats) =>
        IsSigned(FolderSignatures, ToSignedText(folderUrl), recipients, formats);

    private static bool IsSigned(
        IReadOnlyDictionary<string, string>? signatures, byte[] text, string recipients, IBackupFormats? formats) =>
        recipients.Split(',').Any(recipient =>
            signatures?.GetValueOrDefault(recipient.ToLowerInvariant()) is { } signature
            && formats?.Verify(text, recipient, signature) == true);

    private static ReplacementMark? TryParse(ArraySegment<byte>? bytes, string clusterId)
    {
        if (bytes is null)
            return null;
        try
        {
            ReplacementMark mark = SealedFile.Parse<ReplacementMark>(bytes.Value, clusterId).Header;
            bool namesSuccessor = mark.ReplacedBy is { Length: > 0 and <= 16 } id && id.All(char.IsAsciiHexDigitLower);
            return namesSuccessor && mark.ClusterId == clusterId ? mark : null;
        }
        catch (ArchiveDamagedException)
        {
            return null;
        }
    }

    // The first line keeps a signature from having a meaning elsewhere. Only the last field can have a line break.
    private byte[] ToSignedText() => Encoding.UTF8.GetBytes(string.Create(
        CultureInfo.InvariantCulture, $"kvoperator.io/replaced/v1\n{ClusterId}\n{ReplacedBy}\n{Revision}\n{Owner}"));

    private byte[] ToSignedText(string folderUrl) => Encoding.UTF8.GetBytes(string.Create(
        CultureInfo.InvariantCulture,
        $"kvoperator.io/replaced-in-folder/v1\n{ClusterId}\n{ReplacedBy}\n{Revision}\n{folderUrl}"));
}
