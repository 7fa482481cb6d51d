using Kv.Files;
using Kv.Primitives;
using Kv.Replication;
using Kv.Server.Opening;
using Kv.Testing;

namespace Kv.Node.Tests.Cli;

public sealed class EmptyStartGuardTests
{
    [Theory]
    [InlineData("member", "a restore")]
    [InlineData("member.restoring/snap/db", "a restore")]
    [InlineData("member.promoting/snap/db", "a promotion")]
    [InlineData("standby/1.db", "archive promote")]
    public void No_member_starts_on_what_a_killed_command_has_left(string file, string advice)
    {
        using var data = new TempDirectory();
        Directory.CreateDirectory(Path.GetDirectoryName(data[file])!);
        File.WriteAllBytes(data[file], []);

        var refusal = Assert.Throws<BootstrapException>(
            () => EmptyStartGuard.RequireNothingPending(new RealDisk(), new MemberFiles(data.Path)));

        Assert.Contains(advice, refusal.Message, StringComparison.Ordinal);
    }
}
