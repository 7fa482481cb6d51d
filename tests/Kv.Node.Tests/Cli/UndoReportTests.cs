using Google.Protobuf;
using Kv.Backup;
using Kv.Tools.Commands;

namespace Kv.Node.Tests.Cli;

public sealed class UndoReportTests
{
    [Theory]
    [InlineData(
        null,
        "# back to {\"timeline\":1,",
        "update \"/a\\xff\"",
        "# 1 update. Nothing was written. To write it, add --apply=60000000000009")]
    [InlineData(
        "json",
        """{"point":{"timeline":1,""",
        """{"action":"update","key":"/a\\xff"}""",
        """{"comparedRevision":60000000000009,"written":false,"counts":{"update":1}}""")]
    public void A_listing_has_the_moment_the_keys_and_a_summary(string? format, string start, string key, string end)
    {
        using var output = new StringWriter { NewLine = "\n" };
        var report = new UndoReport(output, format);

        report.Begin(new RestorePoint(1, "7", 5, 4, DateTime.UnixEpoch, 1, 0, 0, -1));
        report.Add(UndoAction.Update, ByteString.CopyFrom([.. "/a"u8, 0xff]));
        report.End(60_000_000_000_009, isWritten: false);

        Assert.StartsWith(start, output.ToString(), StringComparison.Ordinal);
        Assert.Equal([key, end, ""], output.ToString().Split('\n')[1..]);
    }
}
