using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Kv.Backup;

/// <summary>A file of an archive, as it was read.</summary>
/// <param name="Sha256">The file's last line.</param>
public sealed record SealedFile<T>(T Header, ArraySegment<byte> Payload, string Sha256, string Url);

/// <summary>The form of an archive's records and segments.
/// <code>
/// | header: one line of JSON, with "version" | payload | SHA-256 of all that: 64 hex digits and a line break |
/// </code>
/// The header is never encrypted, because an archiver has no private key and must find where to continue.</summary>
public static class SealedFile
{
    /// <summary>The version of the format. A reader refuses later ones, and ignores fields that it does not know.
    /// </summary>
    public const int Version = 1;

    public const long BytesMax = 512 << 20;

    private const int SealBytes = 65;

    public static void Begin<T>(MemoryStream file, T header, JsonSerializerContext? json = null)
        where T : IArchiveRecord
    {
        file.SetLength(0);
        JsonSerializer.Serialize(file, header, typeof(T), json ?? ArchiveJson.Default);
        file.WriteByte((byte)'\n');
    }

    /// <summary>Appends the checksum and rewinds the stream.</summary>
    /// <returns>The checksum.</returns>
    public static string End(MemoryStream file)
    {
        string sha256 = Convert.ToHexStringLower(SHA256.HashData(file.GetBuffer().AsSpan(0, (int)file.Length)));
        file.Write(Encoding.ASCII.GetBytes(sha256 + "\n"));
        file.Position = 0;
        return sha256;
    }

    /// <exception cref="ArchiveDamagedException">The file is cut or altered, or has a later format.</exception>
    public static SealedFile<T> Parse<T>(ArraySegment<byte> file, string url, JsonSerializerContext? json = null)
        where T : IArchiveRecord
    {
        if (!file.AsSpan().StartsWith("{\"version\":"u8))
            throw new ArchiveDamagedException(url, "is altered or foreign: it does not begin like an archive's file");
        ArraySegment<byte> body = file[..Math.Max(0, file.Count - SealBytes)];
        string sha256 = Convert.ToHexStringLower(SHA256.HashData(body));
        if (!Ascii.Equals(file[body.Count..], sha256 + "\n"))
            throw new ArchiveDamagedException(url, "is cut or altered: it does not end with its checksum");
        int end = body.AsSpan().IndexOf((byte)'\n') + 1;
        try
        {
            int version = JsonSerializer.Deserialize(body[..end], ArchiveJson.Default.AnyRecord)!.Version;
            if (version != Version)
            {
                string finding = $"has format {version}; read it with a later release";
                throw new ArchiveDamagedException(url, finding) { IsOfLaterRelease = true };
            }

            var header = (T)JsonSerializer.Deserialize(body[..end], typeof(T), json ?? ArchiveJson.Default)!;
            return new SealedFile<T>(header, body[end..], sha256, url);
        }
        catch (JsonException)
        {
            throw new ArchiveDamagedException(url, "is foreign: its header is not the one that its name calls for");
        }
    }
}
