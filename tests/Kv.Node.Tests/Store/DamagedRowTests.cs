using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Files;
using Kv.Files.Log;
using Kv.Node.Tests.Leases;
using Kv.Replication;
using Kv.Store;
using Kv.Store.Leases;
using Kv.Testing;

namespace Kv.Node.Tests.Store;

/// <summary>The page file has no checksums, so a row can contain anything. Reading an invalid row must produce an error
/// that names the row and the remedy, and have no other effect.</summary>
public sealed class DamagedRowTests
{
    private const string Member = """{"id":7,"peerURLs":["http://a:1"],"name":"a"}""";

    // Field 1 declares 9 bytes but has only two.
    private static readonly byte[] CutMessage = [0x0a, 0x09, 0x61, 0x61];

    // long.MaxValue as a varint.
    private static readonly byte[] Forever = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f];

    private static readonly StoreBucket[] SmallBuckets =
    [
        StoreBucket.Meta, StoreBucket.Lease, StoreBucket.Alarm, StoreBucket.Members, StoreBucket.MembersRemoved,
        StoreBucket.Cluster, StoreBucket.Auth, StoreBucket.AuthUsers, StoreBucket.AuthRoles,
    ];

    /// <summary>Bucket, key, value, and the expected error, which is null for a valid row.</summary>
    public static TheoryData<StoreBucket, byte[], byte[], string?> Rows => new()
    {
        { StoreBucket.Alarm, Alarm(), [], null },
        { StoreBucket.Alarm, CutMessage, [], "the value is not a valid AlarmMember" },
        { StoreBucket.Members, Text("7"), Text(Member), null },
        { StoreBucket.Members, Text("7"), Text(""), "the value is not a valid member" },
        { StoreBucket.Members, Text("7"), Text(Member[..^1]), "the value is not a valid member" },
        { StoreBucket.Members, Text("7"), Text(Member + "}"), "the value is not a valid member" },
        { StoreBucket.Members, Text("7"), Text("[7]"), "the value is not a valid member" },
        { StoreBucket.Members, Text("7"), Text("""{"id":"7"}"""), "the value is not a valid member" },
        { StoreBucket.Members, Text("7"), Text("""{"id":-7}"""), "the value is not a valid member" },
        { StoreBucket.Members, Text("7"), Text("""{"id":7,"peerURLs":"http://a:1"}"""),
            "the value is not a valid member" },
        { StoreBucket.Members, Text("7"), Text("""{"id":7,"peerURLs":[1]}"""), "the value is not a valid member" },
        { StoreBucket.Members, Text("7"), Text("""{"id":7,"isLearner":"yes"}"""), "the value is not a valid member" },
        { StoreBucket.Members, Text("7"), [.. "{\"id\":7,\"name\":\""u8, 0xff, .. "\"}"u8],
            "the value is not a valid member" },
        { StoreBucket.Members, Text("8"), Text(Member), "member 7 is stored under the wrong key" },
        { StoreBucket.Members, Text("07"), Text(Member), "the key is not a valid member ID" },
        { StoreBucket.Members, Text("x"), Text(Member), "the key is not a valid member ID" },
        { StoreBucket.MembersRemoved, Text("8"), Text("removed"), null },
        { StoreBucket.MembersRemoved, Text("10000000000000008"), Text("removed"), "the key is not a valid member ID" },
        { StoreBucket.MembersRemoved, [0xff, 0x00], Text("removed"), "the key is not a valid member ID" },
        { StoreBucket.Cluster, Text("clusterVersion"), Text("3.5.0"), null },
        { StoreBucket.Cluster, Text("clusterVersion"), Text("3.5"), "\"3.5\" is not a valid version" },
        { StoreBucket.Cluster, Text("clusterVersion"), Text(""), "\"\" is not a valid version" },
        { StoreBucket.Cluster, Text("downgrade"), Text("""{"target-version":"3.5.0","enabled":true}"""), null },
        { StoreBucket.Cluster, Text("downgrade"), Text("""{"target-version":"","enabled":false}"""), null },
        { StoreBucket.Cluster, Text("downgrade"), Text("""{"enabled":true}"""), "\"\" is not a valid version" },
        { StoreBucket.Cluster, Text("downgrade"), Text("""{"enabled":1}"""),
            "the value is not a valid downgrade record" },
        { StoreBucket.Cluster, Text("downgrade"), Text("true"), "the value is not a valid downgrade record" },
        { StoreBucket.Cluster, Text("downgrade"), Text("{"), "the value is not a valid downgrade record" },
        { StoreBucket.Auth, Text("authEnabled"), [1], null },
        { StoreBucket.Auth, Text("authEnabled"), [3], "expected 0 or 1, found 03" },
        { StoreBucket.Auth, Text("authEnabled"), [], "expected 0 or 1, found " },
        { StoreBucket.Auth, Text("authRevision"), [0, 0, 0, 0, 0, 0, 0, 2], null },
        { StoreBucket.Auth, Text("authRevision"), [2], "expected an 8-byte number, found 1" },
        { StoreBucket.AuthUsers, Text("a"), [0x0a, 0x01, (byte)'a'], null },
        { StoreBucket.AuthUsers, Text("a"), CutMessage, "the value is not a valid User" },
        { StoreBucket.AuthUsers, Text("b"), [0x0a, 0x01, (byte)'a'], "\"a\" is stored under the wrong key" },
        { StoreBucket.AuthRoles, Text("a"), [0x0a, 0x01, (byte)'a'], null },
        { StoreBucket.AuthRoles, Text("a"), CutMessage, "the value is not a valid Role" },
        { StoreBucket.AuthRoles, Text("b"), [0x0a, 0x01, (byte)'a'], "\"a\" is stored under the wrong key" },
        { StoreBucket.Lease, [0, 0, 0, 0, 0, 0, 0, 5], [0x08, 0x05], null },
        { StoreBucket.Lease, [0, 0, 0, 0, 0, 0, 0, 5], CutMessage, "the value is not a valid Lease" },
        { StoreBucket.Lease, [0, 0, 0, 0, 0, 0, 0, 4], [0x08, 0x05], "lease 5 is stored under the wrong key" },
        { StoreBucket.Lease, [0, 0, 0, 0, 0, 0, 0, 5], [0x08, 0x05, 0x10, .. Forever], "the TTL of lease 5 exceeds" },
        { StoreBucket.Lease, [0, 0, 0, 0, 0, 0, 0, 5], [0x08, 0x05, 0x18, .. Forever], "the TTL of lease 5 exceeds" },
        { StoreBucket.Lease, [5], [0x08, 0x05], "lease 5 is stored under the wrong key" },
        { StoreBucket.Meta, Text("confState"), Text("""{"voters":[7],"auto_leave":false}"""), null },
        { StoreBucket.Meta, Text("confState"), Text("""{"voters":null}"""), "the stored membership has no voter" },
        { StoreBucket.Meta, Text("confState"), Text("""{"voters":[-7]}"""), "cannot parse the stored membership" },
        { StoreBucket.Meta, Text("confState"), Text("""{"voters":7}"""), "cannot parse the stored membership" },
        { StoreBucket.Meta, Text("confState"), Text("""{"voters":[7],"auto_leave":0}"""),
            "cannot parse the stored membership" },
        { StoreBucket.Meta, Text("confState"), Text("""{"voters":[7]"""), "cannot parse the stored membership" },
        { StoreBucket.Meta, Text("consistent_index"), [1, 2], "expected an 8-byte number, found 2" },
        { StoreBucket.Meta, Text("term"), [], "expected an 8-byte number, found 0" },
        { StoreBucket.Meta, Text("scheduledCompactRev"), [1, 2], "the value is not a valid revision" },
        { StoreBucket.Meta, Text("finishedCompactRev"), [], "the value is not a valid revision" },
    };

    [Theory]
    [MemberData(nameof(Rows))]
    public void An_invalid_row_is_reported_with_its_location_and_a_remedy(
        StoreBucket bucket, byte[] key, byte[] value, string? finding)
    {
        using var disk = new BackendOnDisk();
        disk.Backend.Put(bucket, key, value);
        if (finding is null)
        {
            OpenAll(disk);
            return;
        }

        CorruptDataException damage = Assert.Throws<CorruptDataException>(() => OpenAll(disk));
        string name = char.ToLowerInvariant(bucket.ToString()[0]) + bucket.ToString()[1..];
        if (bucket == StoreBucket.MembersRemoved)
            name = "members_removed";
        string text = key.All(letter => letter is > (byte)' ' and < 0x7f)
            ? Encoding.ASCII.GetString(key)
            : "0x" + Convert.ToHexStringLower(key);
        Assert.Equal($"{disk.Path}, bucket {name}, key {text}", damage.Place);
        Assert.StartsWith(finding, damage.Finding, StringComparison.Ordinal);
        Assert.Contains("; remove this member from the cluster", damage.Finding, StringComparison.Ordinal);
    }

    /// <summary>Flips a bit in, or truncates, each row written by real etcd. The row must either still parse or be
    /// reported as corrupt.</summary>
    [Theory]
    [Seeds(4)]
    public void Damaged_rows_cause_no_unexpected_exception(int seed)
    {
        var random = new Random(seed);
        using var disk = BackendOnDisk.OfFixture("3.7.1-cluster-m1");
        int reported = 0;
        foreach (StoreBucket bucket in SmallBuckets)
        {
            var rows = new List<(byte[] Key, byte[] Value)>();
            disk.Backend.ForEach(bucket, (key, value) => rows.Add((key.ToArray(), value.ToArray())));
            foreach ((byte[] key, byte[] value) in rows)
            {
                for (int turn = 0; turn < 40; turn++)
                {
                    byte[] damaged = Damage(value, random);
                    disk.Backend.Put(bucket, key, damaged);
                    reported += IsTold(disk, $"{bucket} {Convert.ToHexString(key)} = {Convert.ToHexString(damaged)}");
                }

                disk.Backend.Put(bucket, key, value);
            }

            disk.Reopen(); // commit the restored rows, because pending changes slow down reads
        }

        Assert.True(reported > 50, $"Only {reported} of the damages were noticed.");
    }

    private static int IsTold(BackendOnDisk disk, string what)
    {
        try
        {
            OpenBooks(disk.Backend);
            return 0;
        }
        catch (CorruptDataException)
        {
            return 1;
        }
        catch (Exception surprise)
        {
            Assert.Fail($"{what}: {surprise}");
            throw;
        }
    }

    private static byte[] Damage(byte[] value, Random random)
    {
        byte[] damaged = [.. value];
        if (damaged.Length == 0)
            return [(byte)random.Next(256)];
        if (random.Next(5) == 0)
            return damaged[..random.Next(damaged.Length)];
        damaged[random.Next(damaged.Length)] ^= (byte)(1 << random.Next(8));
        return damaged;
    }

    private static void OpenAll(BackendOnDisk disk)
    {
        disk.Reopen();
        OpenBooks(disk.Backend);
    }

    private static void OpenBooks(Backend backend)
    {
        var leases = new LeaseStore(backend, ttlMin: 1);
        _ = MvccStore.Open(backend, leases, new ManualLane());
        _ = new AlarmStore(backend);
        _ = new MembershipStore(backend);
        _ = new AuthStore(backend);
        _ = ConfStates.AtApplied(NoLog(default), [], backend, applied: 0);

        // As in etcd 3.4 data, the snapshot record has no ConfState.
        _ = ConfStates.AtApplied(NoLog(new LogSnapshot(1, 1, null)), [], backend, applied: 1);
    }

    private static LogContents NoLog(LogSnapshot from) => new(
        default, default, from, Entries: [], Snapshots: [], FirstIndex: from.Index + 1, TornTail: null);

    private static byte[] Alarm() =>
        new AlarmMember { MemberID = 7, Alarm = AlarmType.Nospace }.ToByteArray();

    private static byte[] Text(string text) => Encoding.UTF8.GetBytes(text);
}
