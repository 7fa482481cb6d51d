using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Text.Json;
using SharpCompress.Compressors.Xz;

namespace Kv.Testing;

/// <summary>Data directories, snapshot files and responses of real etcd servers, stored in <c>tests/fixtures/files</c>.
/// The README there explains how each was made.</summary>
public static class Fixture
{
    private static readonly string Files = Path.GetFullPath(Path.Combine(SourceFolder(), "../fixtures/files"));

    /// <summary>Unpacks <c>{name}.tar.xz</c>, which contains the data directory <c>m1.etcd</c> (or m2, m3). WAL
    /// segments stay sparse, so their 64 MB of zeros use no disk space.</summary>
    public static TempDirectory Unpack(string name)
    {
        var target = new TempDirectory();
        using Process tar = Process.Start(
            new ProcessStartInfo("tar", ["-xSf", "-", "-C", target.Path]) { RedirectStandardInput = true })!;
        using (Stream input = tar.StandardInput.BaseStream)
            Decompress(name + ".tar", input);
        tar.WaitForExit();
        return tar.ExitCode == 0 ? target : throw new IOException($"tar exited with {tar.ExitCode} for {name}");
    }

    /// <summary>Decompresses <c>{name}.xz</c> into a new temporary directory. An example name is "3.5.30-snapshot.db".
    /// </summary>
    public static TempDirectory Decompress(string name)
    {
        var target = new TempDirectory();
        using FileStream file = File.Create(target[name]);
        Decompress(name, file);
        return target;
    }

    /// <summary>Reads <c>{name}.json</c>, such as "3.5.30-expected".</summary>
    public static JsonDocument Json(string name) =>
        JsonDocument.Parse(File.ReadAllBytes(Path.Combine(Files, name + ".json")));

    /// <summary>The sorted names of all archives available to <see cref="Unpack"/>.</summary>
    public static IReadOnlyList<string> Archives =>
    [
        .. Directory.EnumerateFiles(Files, "*.tar.xz")
            .Select(path => Path.GetFileName(path)[..^".tar.xz".Length])
            .Order(StringComparer.Ordinal),
    ];

    // The program xz is missing on many machines, such as the SDK's image.
    private static void Decompress(string name, Stream target)
    {
        using FileStream file = File.OpenRead(Path.Combine(Files, name + ".xz"));
        using var content = new XZStream(file);
        content.CopyTo(target);
    }

    private static string SourceFolder([CallerFilePath] string path = "") => Path.GetDirectoryName(path)!;
}
