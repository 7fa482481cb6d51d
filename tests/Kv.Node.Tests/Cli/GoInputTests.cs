using System.Net;
using Kv.Client;
using Kv.Files;
using Kv.Primitives;
using Kv.Replication;
using Kv.Server.Configuration;
using Kv.Server.Logging;
using Kv.Testing;
using Microsoft.Extensions.Logging;

namespace Kv.Node.Tests.Cli;

/// <summary>Lists, proxy variables and file names mean what they mean to a Go program.</summary>
public sealed class GoInputTests
{
    [Theory]
    [InlineData("\"a\",b, \"c\"", "a|b|c")]
    [InlineData("\"a,b\"", "a|b")]
    [InlineData("\"a\"\"b\"", "a\"b")]
    [InlineData(" a,,\nb,\"\",", "a|b")]
    [InlineData("\"a,b", "\"a|b")]
    public void A_list_is_CSV(string text, string items) => Assert.Equal(items.Split('|'), FlagItems.Split(text));

    [Theory]
    [InlineData("a, *", "s3.test", true)]
    [InlineData("10.0.0.0/8", "10.1.2.3", true)]
    [InlineData("10.9.9.9/8", "10.1.2.3", true)]
    [InlineData("10.0.0.0/8", "11.1.2.3", false)]
    [InlineData("fd00::/8", "[fd00::1]", true)]
    [InlineData("fd00:0::1", "[fd00::1]", true)]
    [InlineData("10.1.2.3:443", "10.1.2.3", true)]
    [InlineData("10.1.2.3:80", "10.1.2.3", false)]
    [InlineData("S3.test", "bucket.s3.test", true)]
    [InlineData("s3.test", "nos3.test", false)]
    [InlineData("*.test:443", "s3.test", true)]
    [InlineData("s3.test:9000", "s3.test", false)]
    [InlineData("", "localhost", true)]
    [InlineData("", "s3.test", false)]
    public void NO_PROXY_takes_ranges_domains_and_ports(string noProxy, string host, bool isDirect)
    {
        var proxy = new ProxyVariables(new WebProxy("http://proxy.test"), noProxy);
        Assert.Equal(isDirect, proxy.GetProxy(new Uri($"https://{host}")) is null);
    }

    [Fact]
    public void A_name_follows_links_and_a_deletion_does_not()
    {
        using var folder = new TempDirectory();
        var disk = new RealDisk();
        disk.CreateDirectory(folder["a/b/kept"]);
        disk.CreateDirectory(folder["c"]);
        File.WriteAllText(folder["a/file"], "text");
        File.CreateSymbolicLink(folder["c/link"], folder["a/b"]);
        File.CreateSymbolicLink(folder["c/broken"], folder["absent"]);

        Assert.Equal("text", UserFile.ReadText(folder["c/link/../file"]));
        Assert.True(disk.FileExists(folder["c/broken"]));
        disk.DeleteDirectory(folder["c"]);
        Assert.Equal(["a"], disk.List(folder.Path));
        Assert.Equal(["kept"], disk.List(folder["a/b"]));
    }

    [Fact]
    public void A_log_is_written_and_rotated_where_the_kernel_finds_its_name()
    {
        using var folder = new TempDirectory();
        Directory.CreateDirectory(folder["a/b"]);
        File.CreateSymbolicLink(folder["link"], folder["a/b"]);
        var rotation = new LogRotation { FileBytesMax = 1, BackupsMax = 1, Compresses = true };

        using (var log = new RotatingFile(folder["link/../logs//x.log"], rotation, TimeProvider.System))
        {
            for (byte line = 1; line <= 3; line++)
                log.Write(new LogLine(LogLevel.Information, [line]));
        }

        Assert.Equal([3], File.ReadAllBytes(folder["a/logs/x.log"]));
        Assert.Equal([".gz", ".log"], new RealDisk().List(folder["a/logs"]).Select(Path.GetExtension));
    }

    [Fact]
    public void A_directory_that_was_created_with_replaced_bytes_is_still_found()
    {
        using var folder = new TempDirectory();
        Directory.CreateDirectory(folder["\uFFFD/member"]);
        Assert.True(new RealDisk().DirectoryExists(folder[$"{RawText.Decode([0xff])}/member"]));
    }

    [Theory]
    [InlineData("/srv/current/../data", "/srv/data")]
    [InlineData("../a/./../../data/", "../../data")]
    [InlineData("link/..", ".")]
    [InlineData("./a..b", "./a..b")]
    public void A_data_directory_is_where_etcd_has_put_it(string given, string found) =>
        Assert.Equal($"{found}/member/snap/db", new MemberFiles(given).PageFile);

    [Fact]
    public void A_draft_replaces_a_leftover_but_not_one_in_use()
    {
        using var folder = new TempDirectory();
        File.CreateSymbolicLink(folder["part"], folder["absent"]);
        using var draft = new DraftFile(folder["part"]);
        Assert.Throws<IOException>(() => new DraftFile(folder["part"]));
        draft.Commit(folder["done"]);
        Assert.Equal(["done"], new RealDisk().List(folder.Path));
    }

    [Fact]
    public void A_draft_that_was_replaced_is_not_committed()
    {
        using var folder = new TempDirectory();
        File.WriteAllText(folder["backup"], "whole");
        using var draft = new DraftFile(folder["part"]);
        draft.Delete();
        using var other = new DraftFile(folder["part"]);

        Assert.Throws<IOException>(() => draft.Commit(folder["backup"]));

        Assert.Equal("whole", File.ReadAllText(folder["backup"]));
    }
}
