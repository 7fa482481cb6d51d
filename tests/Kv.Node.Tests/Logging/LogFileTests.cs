using System.IO.Compression;
using System.Text;
using Kv.Node.Tests.Configuration;
using Kv.Server.Configuration;
using Kv.Server.Logging;
using Kv.Testing;
using Microsoft.Extensions.Logging;

namespace Kv.Node.Tests.Logging;

public sealed class LogFileTests : IDisposable
{
    private readonly TempDirectory _folder = new();
    private readonly ManualTime _time = new(new DateTimeOffset(2026, 8, 20, 10, 0, 0, TimeSpan.Zero));

    private IEnumerable<string?> Names =>
        Directory.GetFiles(_folder.Path).Select(Path.GetFileName).Order(StringComparer.Ordinal);

    [Fact]
    public void The_flags_turn_rotation_on()
    {
        File.WriteAllBytes(_folder["a.log"], new byte[1 << 20]);
        LogSettings settings = ConfigurationReaderTests.Read(
            "--enable-log-rotation", $"--log-outputs={_folder["a.log"]}",
            """--log-rotation-config-json={"MaxSize": 1}""").Log;

        Assert.True(NodeLog.TryOpen(settings, _time, out NodeLog? logs, out _));
        using (logs)
            Log.ReadyToServe(logs.CreateLogger("node"));

        Assert.Equal(["a-2026-08-20T10-00-00.000.log", "a.log"], Names);
    }

    [Fact]
    public void Rotation_loses_no_line()
    {
        Write(new LogRotation { FileBytesMax = 4 }, "1\n", "2\n", "3\n", "too long\n", "4\n");

        Assert.Equal(["1\n2\n", "3\n", "too long\n", "4\n"], Names.Select(name => File.ReadAllText(_folder[name!])));
    }

    [Fact]
    public void The_newest_backups_are_kept_and_compressed()
    {
        Write(new LogRotation { FileBytesMax = 2, BackupsMax = 1, Compresses = true }, "1\n", "2\n", "3\n");

        Assert.Equal(["a-2026-08-20T10-00-00.001.log.gz", "a.log"], Names);
        using var backup = new StreamReader(
            new GZipStream(File.OpenRead(_folder[Names.First()!]), CompressionMode.Decompress));
        Assert.Equal("2\n", backup.ReadToEnd());
    }

    [Fact]
    public void Only_old_backups_of_this_log_are_deleted()
    {
        string[] kept =
            ["a-2026-08-01T10-00-00.000.db", "a-2026-08-19T10-00-00.000.log", "a.log", "b-2026-08-01T10-00-00.000.log"];
        foreach (string name in kept.Append("a-2026-08-01T10-00-00.000.log.gz"))
            File.WriteAllText(_folder[name], "");

        Write(new LogRotation { DaysMax = 2 });

        Assert.Equal(kept, Names);
    }

    [Fact]
    public void A_truncated_file_is_continued_without_a_gap()
    {
        using FileStream file = File.Create(_folder["a.log"], bufferSize: 0);
        using var output = new StreamOutput(file);
        output.Write(Line("before\n"));

        RandomAccess.SetLength(file.SafeFileHandle, 0);
        output.Write(Line("after\n"));

        Assert.Equal("after\n".Length, file.Length);
    }

    public void Dispose() => _folder.Dispose();

    private static LogLine Line(string text) => new(LogLevel.Information, Encoding.UTF8.GetBytes(text));

    private void Write(LogRotation rotation, params string[] lines)
    {
        using var file = new RotatingFile(_folder["a.log"], rotation, _time);
        foreach (string line in lines)
            file.Write(Line(line));
    }
}
