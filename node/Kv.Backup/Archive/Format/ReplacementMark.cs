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

    public ReplacementMark Sign(IBackupFormats formats, string? identities) =>
        this with { Signatures = formats.Sign(ToSignedText(), identities) };

    /// <summary>Whether the mark stops a cluster whose archive is encrypted for these keys.</summary>
    /// <param name="recipients">See <see cref="ArchiverOptions.Recipients"/>.</param>
    public bool Stops(string recipients, IBackupFormats? formats)
    {
        if (ReplacedBy is null)
            return false;
        return recipients is "" || recipients.Split(',').Any(IsSignedFor);

        bool IsSignedFor(string recipient) =>
            Signatures?.GetValueOrDefault(recipient.ToLowerInvariant()) is { } signature
            && formats?.Verify(ToSignedText(), recipient, signature) == true;
    }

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
}
