using Etcdserverpb;
using Google.Protobuf;
using Kv.Node.Tests.Store;
using Kv.Server.Usage;
using Kv.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Node.Tests.Usage;

public sealed class PrefixQuotaTests : IDisposable
{
    private readonly StoreHarness _harness = new();
    private readonly PrefixQuotas _quotas;

    public PrefixQuotaTests() => _quotas = new(_harness.Store.Usage, TimeProvider.System, NullLogger.Instance);

    [Fact]
    public void A_full_prefix_gets_small_updates_but_no_new_keys_until_it_deletes()
    {
        _quotas.Replace(QuotaText.Parse("[{ prefix: /a/, size: 10k }, { prefix: /b/, size: 1k }]"));
        Assert.True(TryPut("/a/1", 10_000));

        Assert.False(TryPut("/a/2", 1));
        Assert.False(TryPut("/a/1", 15_000));
        Assert.False(_quotas.AllowsTxn(new TxnRequest { Failure = { Some.Op(Some.Put("/a/2")) } }.ToByteArray()));
        Assert.True(_quotas.AllowsTxn(Some.Txn([Some.Op(Some.Delete("/a/1"))]).ToByteArray()));
        Assert.True(TryPut("/a0", 1) && TryPut("/a", 1) && TryPut("/b/1", 1));
        Assert.True(_quotas.AllowsPut(Some.Put("/a/1", new string('v', 11_000)).ToByteArray()));

        _harness.Apply(Some.Delete("/a/1"));
        Assert.True(TryPut("/a/2", 1));
        Assert.Equal([3, 0], _quotas.Read().Select(each => each.Refused));
    }

    [Fact]
    public void A_key_that_is_rewritten_in_a_loop_is_stopped_and_leaves_room_for_the_others()
    {
        _quotas.Replace(QuotaText.Parse("[{ prefix: /a/, size: 1Mi, historySize: 500k }]"));
        Assert.True(TryPut("/a/lease", 500));

        Assert.InRange(Enumerable.Range(0, 100).Count(_ => TryPut("/a/loop", 10_000)), 50, 52);

        Assert.True(TryPut("/a/lease", 500));
        _harness.Apply(new CompactionRequest { Revision = _harness.Store.CurrentRevision });
        _harness.Settle();
        Assert.True(TryPut("/a/loop", 10_000));
    }

    [Fact]
    public void Updates_end_at_twice_the_sum_of_the_limits()
    {
        _quotas.Replace(QuotaText.Parse("[{ prefix: /a/, size: 1k }]"));

        Assert.Equal(6, Enumerable.Range(0, 100).Count(_ => TryPut("/a/1", 996)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Small_keys_take_no_more_of_the_database_than_their_quota(bool areDeleted)
    {
        _quotas.Replace(QuotaText.Parse("[{ prefix: /a/, size: 200k, historySize: 200k }]"));
        for (int number = 0; TryPut($"/a/{number}", 0); number++)
        {
            if (areDeleted)
                _harness.Apply(Some.Delete($"/a/{number}"));
        }

        _harness.Settle();
        Assert.InRange(_harness.Backend.InUseBytes, 80_000, 200_000);
    }

    [Fact]
    public void All_documents_are_read_and_a_size_may_have_a_fraction() => Assert.Equal(
        [3L << 29, 100],
        QuotaText.Parse("---\n- { prefix: /a/, size: 1.5Gi }\n...\n---\n---\n- { prefix: /b/, size: 0.1k }\n---\n")
            .Select(each => each.Bytes));

    [Fact]
    public void A_quota_that_only_warns_counts_and_allows()
    {
        _quotas.Replace(QuotaText.Parse("[{ prefix: /a/, size: 1k, mode: Warn }]"));

        Assert.True(TryPut("/a/1", 1000) && TryPut("/a/2", 1000));
        Assert.Equal(1, _quotas.Read().Single().Refused);
    }

    [Theory]
    [InlineData("- { prefix: /a/, size: 1Gi }\n- { prefix: /a/b/, size: 1Gi }", "2: the prefix /a/b/ is inside")]
    [InlineData("[{ prefix: /a/, size: 1Gi }, { prefix: /a/, size: 2Gi }]", "has two quotas")]
    [InlineData("[{ prefix: /a, size: 1Gi }]", "the prefix '/a' must end with one of")]
    [InlineData("[{ prefix: /*/, size: 1Gi }]", "without spaces or wildcards")]
    [InlineData("[{ prefix: '', size: 1Gi }]", "the prefix '' must end")]
    [InlineData("[{ prefix: /a/, size: 100 }]", "'100' must be a positive number with a unit")]
    [InlineData("[{ prefix: /a/, size: 1m }]", "'1m' must be a positive number with a unit")]
    [InlineData("[{ prefix: /a/, size: 0.0Gi }]", "'0.0Gi' must be a positive")]
    [InlineData("[{ prefix: /a/, size: 1k }]\n[{ prefix: /b/, size: 1k }]", "line 2")]
    [InlineData("- { prefix: /a/, size: 1k }\n---\n- { prefix: /a/, size: 2k }", "3: the prefix /a/ has two")]
    [InlineData("[{ prefix: /a/ }]", "size is missing")]
    [InlineData("[{ prefix: /a/, size: 1Gi, mode: warn }]", "mode must be Enforce or Warn")]
    [InlineData("[{ prefix: /a/, sise: 1Gi }]", "unknown field 'sise'")]
    [InlineData("- \"\\UFFFFFFFF\"", "invalid YAML")]
    [InlineData("prefix: /a/", "expected a list")]
    [InlineData("[{ prefix: /a/", "line ")]
    public void A_fault_is_named(string text, string fault) =>
        Assert.Contains(fault, Assert.Throws<FormatException>(() => QuotaText.Parse(text)).Message);

    [Fact]
    public void A_changed_file_is_loaded_and_an_invalid_change_keeps_the_quotas()
    {
        using var folder = new TempDirectory();
        var file = new QuotaFile(_quotas, folder["quotas"], folder["own"], NullLogger.Instance);
        Assert.Contains("--prefix-quotas-file", Assert.Throws<IOException>(file.Open).Message);
        (long Bytes, bool HasFailed) Change(string size)
        {
            File.WriteAllText(folder["quotas"], $"- {{ prefix: /a/, size: {size} }}");
            file.Refresh();
            file.Refresh();
            return (_quotas.Read().Single().Quota.Bytes, file.HasFailed);
        }

        Assert.Equal((2048, false), Change("2Ki"));
        Assert.Equal((2048, true), Change("much"));
        Assert.Equal((3_000_000, false), Change("3M"));
    }

    [Fact]
    public void Quotas_that_could_not_be_stored_do_not_pass_for_the_earlier_ones()
    {
        const string Earlier = "- { prefix: /a/, size: 2Ki }";
        using var folder = new TempDirectory();
        var file = new QuotaFile(_quotas, userPath: null, folder["own"], NullLogger.Instance);
        file.Store(Earlier);
        string fingerprint = file.Fingerprint;
        Directory.CreateDirectory(folder["own.tmp"]);

        Assert.NotNull(Record.Exception(() => file.Store("- { prefix: /a/, size: 1Ki }")));
        Assert.NotEqual(fingerprint, file.Fingerprint);

        Directory.Delete(folder["own.tmp"]);
        file.Store(Earlier);
        Assert.Equal(fingerprint, file.Fingerprint);
    }

    [Fact]
    public void Quotas_are_stored_in_the_data_directory_that_the_kernel_finds()
    {
        using var folder = new TempDirectory();
        Directory.CreateDirectory(folder["a/data"]);
        File.CreateSymbolicLink(folder["link"], folder["a/data"]);
        QuotaFile Create() => new(_quotas, userPath: null, folder["link/../data/own"], NullLogger.Instance);
        (QuotaFile before, QuotaFile after) = (Create(), Create());

        before.Store("- { prefix: /a/, size: 2Ki }");
        after.Open();

        Assert.Equal(before.Fingerprint, after.Fingerprint);
    }

    [Fact]
    public void Callers_beyond_the_limit_share_a_row_until_idle_ones_make_room()
    {
        var callers = new CallerUsage();
        for (int number = 0; number < CallerUsage.CallersMax + 5; number++)
            callers.Of("address", $"{number}").CountRequest();
        Assert.Equal(5, callers.Rows.Single(each => each.Kind == "other").Requests);

        callers.ForgetIdle();
        callers.Of("address", "0").CountRequest();
        callers.ForgetIdle();
        callers.Of("user", "new").CountRequest();

        Assert.Equal(["0", "", "new"], callers.Rows.Select(each => each.Name));
        Assert.Equal(CallerUsage.CallersMax + 1, callers.Totals().Single(each => each.Kind == "address").Requests);
    }

    public void Dispose() => _harness.Dispose();

    private bool TryPut(string key, int valueBytes)
    {
        PutRequest put = Some.Put(key, new string('v', valueBytes));
        return _quotas.AllowsPut(put.ToByteArray()) && _harness.Apply(put).Error == Kv.Store.KvError.None;
    }
}
