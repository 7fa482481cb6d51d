using System.Security.Cryptography;
using Kv.Plugin.Reports;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Plugin;

/// <summary>Tests that a Job's log and a bug report show nothing to the wrong reader.</summary>
[Quick]
public sealed class PrivateOutputTests
{
    [Fact]
    public void Only_the_holder_of_the_key_reads_a_log_of_several_blocks()
    {
        using ECDiffieHellman key = EncryptedLog.CreateKey();
        using ECDiffieHellman other = EncryptedLog.CreateKey();
        string text = "payroll" + string.Concat(Enumerable.Repeat("\U0001F511", 100_000)) + "\n";
        using var log = new StringWriter();

        using (var writer = new EncryptedLog(log, EncryptedLog.PublicKeyOf(key)))
            writer.Write(text);

        Assert.Matches(@"\A(encrypted:\S+\n){4}\z", $"{log}");
        Assert.Equal($"{text}a crash\n", EncryptedLog.Decrypt($"{log}a crash\n", key));
        Assert.DoesNotContain("payroll", EncryptedLog.Decrypt($"{log}", other), Ordinal);
        Assert.Contains("cut off or damaged", EncryptedLog.Decrypt($"{log}"[..150], key), Ordinal);
    }

    [Theory]
    [InlineData("2026-01-31T12:00:00Z Information prod/demo (Scale): Adding demo-1.", true)]
    [InlineData("warn: Kv.Operator[2] Controller kvcluster failed to reconcile prod/demo; retrying in 1s: no", true)]
    [InlineData("2026-01-31T12:00:00Z Information preprod/demo (Scale): Adding demo-1.", false)]
    [InlineData("2026-01-31T12:00:00Z Information pre-prod/demo (Scale): Adding demo-1.", false)]
    [InlineData("2026-01-31T12:00:00Z Information prod/demo-2 (Scale): Adding demo-2-1.", false)]
    [InlineData("2026-01-31T12:00:00Z Warning far/west needs attention (NoArchive): prod/demo has none.", false)]
    public void A_report_has_only_the_operators_lines_about_its_own_cluster(string line, bool isOwn) =>
        Assert.Equal(isOwn, Report.SubjectOf(line) == "prod/demo");
}
