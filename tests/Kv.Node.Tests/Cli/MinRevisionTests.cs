using System.Buffers.Binary;
using System.Text;
using System.Text.Json.Nodes;
using Authpb;
using Kv.Backup;
using Kv.Files;
using Kv.Server.Configuration;
using Kv.Store;
using Kv.Testing;
using Kv.Tools.Commands;

namespace Kv.Node.Tests.Cli;

/// <summary>Tests how the commands and the server read the variables of a restore.</summary>
public sealed class MinRevisionTests
{
    private const string Snapshot = "3.7.1-snapshot.db"; // at revision 132

    private readonly Dictionary<string, string> _variables = [];

    [Theory]
    [InlineData("60000000000000", 1000, 60_000_000_000_000)]
    [InlineData("133", 1000, 133)]
    [InlineData("133", 0, 133)]
    [InlineData("132", 1000, 1132)]
    [InlineData("5", 0, 132)]
    [InlineData("", 1000, 1132)]
    public void A_minimum_above_the_snapshot_replaces_the_bump(string min, long bump, long revision)
    {
        using TempDirectory folder = Fixture.Decompress(Snapshot);
        _variables[RestoredRevision.MinVariable] = min;
        string[] flags = bump == 0 ? [] : [$"--bump-revision={bump}", "--mark-compacted"];

        Assert.Equal(0, Run(["snapshot", "restore", folder[Snapshot], $"--data-dir={folder["d"]}", .. flags]).Exit);

        JsonNode hash = JsonNode.Parse(Run("hashkv", folder["d/member/snap/db"], "-w", "json").Text)!;
        Assert.Equal((revision, revision > 132), (RevisionOf(folder["d"]), (long)hash["compactRevision"]! == revision));
    }

    [Fact]
    public void A_detach_raises_the_revision_and_adds_a_root_user_but_only_once()
    {
        using TempDirectory folder = Fixture.Unpack("3.7.1-auth");
        string data = folder["m1.etcd"];
        string[] detach =
        [
            "data", "detach", $"--data-dir={data}", "--name=copy",
            "--initial-cluster-token=0b6f3c1e-52d4-4a7b-9c08-7e1d2f3a4b5c-copy", // as the operator's, which repeats
            "--initial-advertise-peer-urls=http://localhost:2380",
        ];
        (_variables["KV_RESTORE_ROOT_USER"], _variables["KV_RESTORE_ROOT_PASSWORD"]) = ("rescue", "secret");

        foreach (string min in (string[])["60000000000000", "70000000000000"])
        {
            _variables[RestoredRevision.MinVariable] = min;
            Assert.Equal(0, Run(detach).Exit);
            Assert.Equal(60_000_000_000_000, RevisionOf(data));
        }

        User user = StoreSnapshot.Read(new RealDisk(), Path.Combine(data, "member/snap/db"), store =>
            User.Parser.ParseFrom(store.TryGet(StoreBucket.AuthUsers, "rescue"u8, out byte[] row) ? row : []));
        Assert.Equal(["root"], user.Roles);
        Assert.True(BCrypt.Net.BCrypt.Verify("secret", user.Password.ToStringUtf8()));
    }

    [Theory]
    [InlineData("archiver", "second", "second")]
    [InlineData("rescue", "second", "secret")]
    [InlineData("rescue", "", "secret")]
    public void A_restore_adds_the_archivers_login_beside_the_root_user(string name, string given, string password)
    {
        using TempDirectory folder = Fixture.Unpack("3.7.1-auth");
        string[] applyLog =
        [
            "data", "detach", $"--data-dir={folder["m1.etcd"]}", "--name=copy", "--initial-cluster-token=first",
            "--initial-advertise-peer-urls=http://localhost:2380",
        ];
        Assert.Equal(0, Run(applyLog).Exit);
        (_variables["KV_RESTORE_ROOT_USER"], _variables["KV_RESTORE_ROOT_PASSWORD"]) = ("rescue", "secret");
        (_variables["KV_RESTORE_ARCHIVER_USER"], _variables["KV_RESTORE_ARCHIVER_PASSWORD"]) = (name, given);
        string file = folder["m1.etcd/member/snap/db"];

        Assert.Equal(0, Run("snapshot", "restore", file, $"--data-dir={folder["d"]}", "--skip-hash-check").Exit);

        Assert.True(IsRootWith("rescue", "secret") && IsRootWith(name, password));

        bool IsRootWith(string each, string secret)
        {
            byte[] key = Encoding.UTF8.GetBytes(each);
            User user = StoreSnapshot.Read(new RealDisk(), folder["d/member/snap/db"], store =>
                User.Parser.ParseFrom(store.TryGet(StoreBucket.AuthUsers, key, out byte[] row) ? row : []));
            return user.Roles is ["root"] && BCrypt.Net.BCrypt.Verify(secret, user.Password.ToStringUtf8());
        }
    }

    [Theory]
    [InlineData("60000000000000", true)]
    [InlineData("2", false)]
    [InlineData("", false)]
    public void A_restore_and_a_detach_raise_the_auth_revision_to_its_minimum(string min, bool isRaised)
    {
        using TempDirectory folder = Fixture.Unpack("3.7.1-auth");
        string data = folder["m1.etcd"];
        string[] detach =
        [
            "data", "detach", $"--data-dir={data}", "--name=copy",
            "--initial-advertise-peer-urls=http://localhost:2380",
        ];
        Assert.Equal(0, Run([.. detach, "--initial-cluster-token=first"]).Exit);
        ulong expected = isRaised ? 60_000_000_000_000 : AuthRevisionOf(data);
        _variables[RestoredAuthRevision.MinVariable] = min;

        string database = Path.Combine(data, "member/snap/db");
        Assert.Equal(0, Run("snapshot", "restore", database, "--skip-hash-check", $"--data-dir={folder["d"]}").Exit);
        Assert.Equal(0, Run([.. detach, "--initial-cluster-token=second"]).Exit);

        Assert.Equal((expected, expected), (AuthRevisionOf(folder["d"]), AuthRevisionOf(data)));
    }

    [Theory]
    [InlineData("6e13")]
    [InlineData("-1")]
    [InlineData("9223372036854775807")]
    public void A_bad_value_is_named(string min)
    {
        using var folder = new TempDirectory();
        _variables[RestoredRevision.MinVariable] = min;
        string fault = $"KV_RESTORE_MIN_REVISION must be a number from 0 to 4611686018427387904, not '{min}'\n";

        Assert.Equal((1, $"Error: {fault}"), Run("snapshot", "restore", folder["s"], $"--data-dir={folder["d"]}"));
        Assert.Contains(fault, Assert.IsType<ConfigurationOutcome.Refuse>(Configure()).Error, StringComparison.Ordinal);
    }

    [Fact]
    public void The_server_reads_the_minimum()
    {
        _variables[RestoredRevision.MinVariable] = "42";
        _variables[RestoredAuthRevision.MinVariable] = "43";

        var bootstrap = Assert.IsType<ConfigurationOutcome.Start>(Configure()).Configuration.Bootstrap;
        Assert.Equal((42, 43), (bootstrap.MinRevision, bootstrap.MinAuthRevision));
    }

    private static ulong AuthRevisionOf(string data) =>
        StoreSnapshot.Read(new RealDisk(), Path.Combine(data, "member/snap/db"), store =>
            BinaryPrimitives.ReadUInt64BigEndian(
                store.TryGet(StoreBucket.Auth, "authRevision"u8, out byte[] row) ? row : []));

    private ConfigurationOutcome Configure() =>
        ConfigurationReader.Read(["--force-new-cluster"], new(_variables, _ => "", _ => true));

    private long RevisionOf(string data) =>
        (long)JsonNode.Parse(Run("data", "inspect", $"--data-dir={data}").Text)!["revision"]!;

    private (int Exit, string Text) Run(params string[] arguments)
    {
        using var text = new StringWriter { NewLine = "\n" };
        var commands = new NodeCommands(new RealDisk(), text, text) { Variables = _variables.GetValueOrDefault };
        return (commands.Run(arguments), text.ToString());
    }
}
