using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Files;
using Kv.Files.Pages;
using Kv.Node.Tests.Store;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Corruption;

/// <summary>Changes the file of an open store. No damaged row may be used, and a deleted one must do no harm.</summary>
public sealed class DamagedValueTests : IDisposable
{
    private const string True = "BALANCE-1000";
    private const string False = "BALANCE-9000";

    private static readonly Dictionary<string, Action<StoreHarness>> Uses = new()
    {
        ["get"] = store => store.Range(Some.Range("account")),
        ["list"] = store => store.Range(Some.Range("a", "z")),
        ["list of old keys"] = store =>
        {
            store.Put("account");
            store.Range(new RangeRequest(Some.Range("a", "z")) { KeysOnly = true, Revision = 2 });
        },
        ["get of a deleted key"] = store =>
        {
            store.Apply(Some.Delete("account"));
            store.Range(new RangeRequest(Some.Range("account")) { Revision = 2 });
        },
        ["sort"] = store => store.Range(
            new RangeRequest(Some.Range("a", "z")) { SortTarget = RangeRequest.Types.SortTarget.Value, Limit = 1 }),
        ["stream"] = store => store.Store.OpenStream(Some.Range("a", "z").ToByteArray(), 1000).Next(default),
        ["comparison"] = store => store.Apply(
            new TxnRequest
            {
                Compare = { new Compare { Key = "account".Bytes(), Target = Compare.Types.CompareTarget.Value } },
            },
            isAwaited: false),
        ["kept value"] = store => store.Apply(new PutRequest(Some.Put("account")) { IgnoreValue = true }, false),
        ["previous value of a put"] = store => store.Apply(new PutRequest(Some.Put("account")) { PrevKv = true }),
        ["deleted value"] = store => store.Apply(new DeleteRangeRequest(Some.Delete("a", "z")) { PrevKv = true }),
        ["read in a transaction"] = store => store.Apply(Some.Txn(["+b", "=account"])),
        ["event"] = store => Events.Of(store, ""),
        ["event of a large revision"] = store => store.Store.ReadRevision(new Revision(2, 0), new Events("")),
        ["previous value of an event"] = store => store.Store.TryGetAt("account"u8, 2, out _),
        ["check"] = store => store.Store.CheckEachRow(default),
    };

    private readonly SimulatedDisk _disk = StoreHarness.MakeDisk(1);
    private readonly StoreHarness _store;

    public DamagedValueTests()
    {
        _store = new StoreHarness(_disk);
        _store.Put("account", True);
        _store.Put("other", "0");
        _store.Settle();
    }

    public static MatrixTheoryData<string, bool> Cases => new(Uses.Keys, [false, true]);

    public void Dispose()
    {
        _store.Dispose();
        _disk.Dispose();
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public void Each_use_of_a_damaged_value_fails_and_names_the_key(string use, bool isRestarted)
    {
        if (isRestarted)
            _store.Restart();
        Replace(True, False);

        var damage = Assert.Throws<CorruptDataException>(() => Uses[use](_store));

        Assert.Equal($"{StoreHarness.Path}, revision 2.0 of key account", damage.Place);
    }

    [Fact]
    public void A_damaged_key_hides_no_event_and_is_named_as_it_was_written()
    {
        Replace("account", "bccount");

        var damage = Assert.Throws<CorruptDataException>(() => Events.Of(_store, "account"));

        Assert.Contains("of key account", damage.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Damage_changes_the_hash_of_the_file_as_in_etcd_but_not_that_from_memory()
    {
        using var twin = new StoreHarness();
        twin.Put("account", False);
        twin.Put("other", "0");
        twin.Store.HashKv(0, out KeyValueHash damaged);
        _store.Store.HashKv(0, HashSource.File, out KeyValueHash sound, default);

        Replace(True, False);

        _store.Store.HashKv(0, HashSource.File, out KeyValueHash ofFile, default);
        _store.Store.HashKv(0, HashSource.Memory, out KeyValueHash ofMemory, default);
        Assert.Equal((damaged, sound), (ofFile, ofMemory));
    }

    [Fact]
    public void Requests_that_do_not_need_the_damaged_value_succeed()
    {
        Replace(True, False);

        Assert.Single(_store.Range(Some.Range("other")).Reply!.Kvs);
        Assert.Single(Events.Of(_store, "other"));
        Assert.Equal(KvError.None, _store.Apply(new PutRequest(Some.Put("account")) { PrevKv = true }, false).Error);
    }

    [Fact]
    public void No_flipped_bit_changes_an_answer_or_the_events()
    {
        for (int round = 0; round < 5; round++)
            _store.Apply(Some.Txn([Some.Op(Some.Put("k", new string('-', 900))), .. Some.Ops(["-other", "+l"])]));
        _store.Settle();
        Func<object>[] reads =
        [
            () => _store.Range(Some.Range("a", "z")).Reply!,
            () => string.Join(' ', Events.Of(_store, "")),
            () => string.Join(' ', Events.Of(_store, "l")),
        ];
        object[] right = [.. reads.Select(read => read())];
        using IFile file = _disk.Open(StoreHarness.Path, FileAccessMode.ReadWrite);
        byte[] bytes = new byte[_store.Backend.FileBytes];
        file.Read(0, bytes);

        int refused = 0;
        for (int at = 8; at < bytes.Length; at++)
        {
            for (int bit = 0; bit < 8 && bytes.AsSpan(at - 8, 9).ContainsAnyExcept((byte)0, (byte)'-'); bit++)
            {
                file.Write(at, [(byte)(bytes[at] ^ (1 << bit))]);
                foreach ((Func<object> read, object expected) in reads.Zip(right))
                {
                    Exception? fault = Record.Exception(() => Assert.True(expected.Equals(read()), $"{at}, {bit}"));
                    if (fault is not (null or CorruptDataException))
                        Assert.Fail(fault.ToString());
                    refused += fault is null ? 0 : 1;
                }

                file.Write(at, [bytes[at]]);
                file.Sync();
            }
        }

        Assert.InRange(refused, 1000, int.MaxValue);
    }

    [Theory]
    [InlineData(True, False, "+account")]
    [InlineData(True, False, "-account")]
    [InlineData("account", "bccount", "-account")]
    [InlineData("\n\aaccount", "\n~account", "-account")]
    public void A_compaction_that_deletes_the_damage_leaves_a_sound_file(string before, string after, string change)
    {
        _store.Apply(Some.Txn([change]));
        _store.Put("other");
        _store.Settle();
        _store.Store.HashKv(0, out KeyValueHash sound);
        Replace(before, after);

        Compact();

        _store.Backend.CheckRows();
        Assert.Equal(sound, Assert.Single(_store.Store.CompactionHashes));
        _store.Restart();
    }

    [Fact]
    public void A_compaction_does_not_excuse_damage_that_stays()
    {
        _store.Put("other", True);
        _store.Put("other");
        _store.Settle();
        Replace(True, False);

        Compact();

        Assert.Throws<CorruptDataException>(_store.Backend.CheckRows);
    }

    [Fact]
    public void A_pass_that_has_read_the_damage_does_not_report_it_after_its_deletion()
    {
        _store.Put("account");
        _store.Settle();
        Replace(True, False);
        PageFile pages = _store.Backend.File.Pages;
        pages.TakeScrubStep().Run(); // the survey, which reads all rows of so small a store

        Compact();

        for (int step = 0; step < 10; step++)
            Assert.Null(Record.Exception(() => pages.TakeScrubStep().Run()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Damage_to_a_role_ends_when_the_role_is_written_again(bool isRestarted)
    {
        _store.Backend.Put(StoreBucket.AuthRoles, "role"u8, "may read"u8);
        _store.Settle();
        if (isRestarted)
            _store.Restart();
        Replace("may read", "may lead");

        _store.Backend.Put(StoreBucket.AuthRoles, "role"u8, "may write"u8);
        _store.Settle();

        Assert.Null(Record.Exception(_store.Backend.CheckRows));
    }

    [Theory]
    [InlineData("may read", "may lead", true)]
    [InlineData("the role", "the rule", true)]
    [InlineData("an hour", "a month", true)]
    [InlineData("expired", "expires", true)]
    [InlineData(True, False, false)]
    public void Restoring_the_settings_mends_them_and_excuses_no_other_damage(string before, string after, bool mends)
    {
        Backend backend = _store.Backend;
        backend.Put(StoreBucket.AuthRoles, "the role"u8, "may read"u8);
        backend.Put(StoreBucket.Lease, "1"u8, "an hour"u8);
        backend.Put(StoreBucket.Lease, "2"u8, "expired"u8);
        _store.Settle();
        Replace(before, after);
        backend.Delete(StoreBucket.Lease, "2"u8);
        _store.Settle();
        Assert.Throws<CorruptDataException>(backend.CheckRows);

        backend.Put(StoreBucket.Lease, "1"u8, "an hour"u8);
        backend.RestoreSettings();
        _store.Settle();

        Assert.Equal(mends, Record.Exception(backend.CheckRows) is null);
        Assert.True(backend.TryGet(StoreBucket.AuthRoles, "the role"u8, out byte[] rights));
        Assert.Equal("may read"u8, rights);
        Assert.False(backend.TryGet(StoreBucket.AuthRoles, "the rule"u8, out _));
    }

    private void Replace(string before, string after) => DiskDamage.Replace(_disk, StoreHarness.Path, before, after);

    private void Compact()
    {
        _store.Apply(new CompactionRequest { Revision = _store.Store.CurrentRevision });
        _store.Settle();
    }

    private sealed class Events(string prefix) : IHistorySink, IRevisionSink
    {
        private readonly List<string> _seen = [];

        public static List<string> Of(StoreHarness store, string prefix)
        {
            var events = new Events(prefix);
            for (long next = 1; next <= store.Store.CurrentRevision;)
                next = store.Store.ReadChanges(next, revisionsMax: 3, int.MaxValue, events);
            return events._seen;
        }

        public bool Wants(ReadOnlySpan<byte> key) => key.StartsWith(Encoding.ASCII.GetBytes(prefix));

        public bool Wants(ReadOnlySpan<byte> key, bool isDelete) => Wants(key);

        public void Add(in Change change) =>
            _seen.Add($"{change.Revision} {change.IsDelete} {Convert.ToBase64String(change.KeyValue.Span)}");

        public bool TryAdd(in Change change) => true;
    }
}
