using System.Globalization;
using System.IO.Compression;
using System.Runtime.CompilerServices;
using System.Text;

namespace Kv.Node.Tests.Peers;

/// <summary>Peer traffic recorded from real etcd clusters, stored in <c>tests/fixtures/wire</c>.</summary>
internal static class RecordedPeer
{
    private static readonly string Folder = Path.GetFullPath(Path.Combine(SourceFolder(), "../../fixtures/wire"));

    private static ReadOnlySpan<byte> HeadEnd => "\r\n\r\n"u8;

    private static ReadOnlySpan<byte> LineEnd => "\r\n"u8;

    /// <summary>The names of a version's recordings that contain the given word, without <c>peer-</c> and <c>.bin</c>.
    /// Large recordings are stored compressed.</summary>
    public static IEnumerable<string> Names(string version, string word) =>
        Directory.EnumerateFiles(Folder, $"peer-{version}-*{word}*.bin*")
            .Select(path => Path.GetFileName(path).Split(".bin")[0]["peer-".Length..])
            .Order(StringComparer.Ordinal);

    /// <summary>The HTTP body, with headers and chunked encoding removed.</summary>
    public static byte[] Body(string name)
    {
        byte[] all = Read(Path.Combine(Folder, $"peer-{name}.bin"));
        int headEnd = all.AsSpan().IndexOf(HeadEnd);
        string head = Encoding.ASCII.GetString(all, 0, headEnd);
        ReadOnlySpan<byte> body = all.AsSpan(headEnd + HeadEnd.Length);
        return head.Contains("Transfer-Encoding: chunked", StringComparison.Ordinal)
            ? WithoutChunks(body)
            : body.ToArray();
    }

    public static string[] Lines(string file) => File.ReadAllLines(Path.Combine(Folder, file));

    private static byte[] Read(string path)
    {
        if (File.Exists(path))
            return File.ReadAllBytes(path);
        using var unpacked = new MemoryStream();
        using (var packed = new GZipStream(File.OpenRead($"{path}.gz"), CompressionMode.Decompress))
            packed.CopyTo(unpacked);
        return unpacked.ToArray();
    }

    private static byte[] WithoutChunks(ReadOnlySpan<byte> body)
    {
        var content = new List<byte>();
        while (!body.IsEmpty)
        {
            int lineEnd = body.IndexOf(LineEnd);
            int length = int.Parse(
                Encoding.ASCII.GetString(body[..lineEnd]),
                NumberStyles.AllowHexSpecifier,
                CultureInfo.InvariantCulture);
            if (length == 0)
                break;
            body = body[(lineEnd + LineEnd.Length)..];
            content.AddRange(body[..length]);
            body = body[(length + LineEnd.Length)..];
        }

        return [.. content];
    }

    private static string SourceFolder([CallerFilePath] string path = "") => Path.GetDirectoryName(path)!;
}
