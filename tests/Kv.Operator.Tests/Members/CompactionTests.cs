using System.Net;
using Etcdserverpb;
using Grpc.Core;
using Kv.Grpc;
using Kv.Operator.Members;
using Kv.Testing;
using Kvoperator;

namespace Kv.Operator.Tests.Members;

/// <summary>Tests how the operator compacts a full database.</summary>
[Quick]
public sealed class CompactionTests
{
    private const int QuotaBytes = 1000;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);

    [Fact]
    public async Task A_store_full_of_history_keeps_the_newer_half()
    {
        var keys = new Keys();

        await CompactAsync(keys);

        Assert.Equal([200, 300, 400, 500, 600], keys.Asked.Select(each => each.Revision));
        Assert.All(keys.Asked, each => Assert.True(each.Physical));
    }

    [Theory]
    [InlineData(950, 1000)] // the alarm would stay
    [InlineData(100, 800)] // a defragmentation is enough
    public async Task The_history_stays_if_deleting_it_is_useless_or_unnecessary(int currentBytes, int usedBytes)
    {
        var keys = new Keys { CurrentBytes = currentBytes, UsedBytes = usedBytes };

        await CompactAsync(keys);

        Assert.Empty(keys.Asked);
    }

    [Fact]
    public async Task The_whole_history_goes_if_only_that_clears_the_alarm()
    {
        var keys = new Keys { CurrentBytes = 880 };

        await CompactAsync(keys);

        Assert.Equal(Keys.Revision, keys.Asked[^1].Revision);
    }

    /// <summary>Another client may compact first.</summary>
    [Fact]
    public async Task An_already_compacted_revision_counts_as_success()
    {
        var keys = new Keys
        {
            Refusal = new Status(StatusCode.OutOfRange, "etcdserver: mvcc: required revision has been compacted"),
        };

        await CompactAsync(keys);

        Assert.Equal(Keys.Revision, keys.Asked[^1].Revision);
    }

    [Theory]
    [InlineData(StatusCode.Unavailable)]
    [InlineData(StatusCode.PermissionDenied)]
    [InlineData(StatusCode.ResourceExhausted)]
    public async Task Any_other_error_fails_the_compaction(StatusCode code)
    {
        var keys = new Keys { Refusal = new Status(code, "no") };

        MemberCallException refused = await Assert.ThrowsAsync<MemberCallException>(() => CompactAsync(keys));

        Assert.Equal($"demo-0 could not compact the key history: no ({code})", refused.Message);
    }

    /// <summary>The operator waits for physical compaction so that defragmentation frees more space. On a large
    /// database that takes longer than a membership change.</summary>
    [Fact]
    public async Task Compaction_has_a_deadline_of_minutes()
    {
        var keys = new Keys();

        await CompactAsync(keys);

        Assert.InRange(keys.TimeGiven, TimeSpan.FromMinutes(1), TimeSpan.FromMinutes(10));
    }

    private static async Task CompactAsync(Keys keys)
    {
        await using var server = new GrpcServer(new GrpcServerOptions());
        server.Add(KV.BindService(keys));
        server.Add(Maintenance.BindService(new Sizes(keys)));
        server.Add(StoreUsage.BindService(new Usage(keys)));
        await server.StartAsync([new IPEndPoint(IPAddress.Loopback, 0)]);
        using MemberChannels channels = TestMembers.Channels();
        var member = new MemberEndpoint("demo-0", new Uri($"http://{server.EndPoints[0]}"), "demo-0");
        using var over = new CancellationTokenSource(WaitTimeout);

        await TestMembers.Client(channels).CompactAsync(member, QuotaBytes, over.Token);
    }

    private sealed class Sizes(Keys keys) : Maintenance.MaintenanceBase
    {
        public override Task<StatusResponse> Status(StatusRequest request, ServerCallContext context) =>
            Task.FromResult(new StatusResponse
            {
                Header = new ResponseHeader { Revision = Keys.Revision },
                DbSizeInUse = keys.CurrentBytes + keys.HistoryBytes,
            });

        public override Task<HashKVResponse> HashKV(HashKVRequest request, ServerCallContext context) =>
            Task.FromResult(new HashKVResponse { CompactRevision = keys.Compacted });
    }

    private sealed class Usage(Keys keys) : StoreUsage.StoreUsageBase
    {
        public override Task<PrefixesResponse> Prefixes(PrefixesRequest request, ServerCallContext context) =>
            Task.FromResult(new PrefixesResponse
            {
                Prefixes = { new PrefixRow { Bytes = keys.CurrentBytes, HistoryBytes = keys.HistoryBytes } },
            });
    }

    /// <summary>A store whose history is spread evenly over its revisions.</summary>
    private sealed class Keys : KV.KVBase
    {
        public const long Revision = 900;

        private const long Oldest = 100;

        public long CurrentBytes { get; init; }

        /// <summary>The size of the data before the first compaction.</summary>
        public long UsedBytes { get; init; } = QuotaBytes;

        public long Compacted { get; private set; } = Oldest;

        public long HistoryBytes => (UsedBytes - CurrentBytes) * (Revision - Compacted) / (Revision - Oldest);

        /// <summary>The error for Compact requests; null for success.</summary>
        public Status? Refusal { get; init; }

        public List<CompactionRequest> Asked { get; } = [];

        public TimeSpan TimeGiven { get; private set; }

        public override Task<CompactionResponse> Compact(CompactionRequest request, ServerCallContext context)
        {
            TimeGiven = context.Deadline - DateTime.UtcNow - TestMembers.ExtraTime;
            Asked.Add(request);
            if (Refusal is null)
                Compacted = request.Revision;
            return Refusal is { } why
                ? Task.FromException<CompactionResponse>(new RpcException(why))
                : Task.FromResult(new CompactionResponse { Header = new ResponseHeader { Revision = Revision } });
        }
    }
}
