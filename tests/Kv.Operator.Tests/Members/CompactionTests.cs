using System.Net;
using Etcdserverpb;
using Grpc.Core;
using Kv.Grpc;
using Kv.Operator.Members;
using Kv.Testing;

namespace Kv.Operator.Tests.Members;

/// <summary>Tests how the operator compacts a full database.</summary>
[Quick]
public sealed class CompactionTests
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);

    [Fact]
    public async Task Compaction_is_physical_and_at_the_current_revision()
    {
        var keys = new Keys();

        await CompactAsync(keys);

        CompactionRequest asked = Assert.Single(keys.Asked);
        Assert.Equal(Keys.Revision, asked.Revision);
        Assert.True(asked.Physical);
    }

    /// <summary>A full database accepts no writes, so a second attempt compacts to the same revision. Another client
    /// may also compact first.</summary>
    [Fact]
    public async Task An_already_compacted_revision_counts_as_success()
    {
        var keys = new Keys
        {
            Refusal = new Status(StatusCode.OutOfRange, "etcdserver: mvcc: required revision has been compacted"),
        };

        await CompactAsync(keys);

        Assert.Single(keys.Asked);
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
        await server.StartAsync([new IPEndPoint(IPAddress.Loopback, 0)]);
        using MemberChannels channels = TestMembers.Channels();
        var member = new MemberEndpoint("demo-0", new Uri($"http://{server.EndPoints[0]}"), "demo-0");
        using var over = new CancellationTokenSource(WaitTimeout);

        await TestMembers.Client(channels).CompactAsync(member, over.Token);
    }

    private sealed class Keys : KV.KVBase
    {
        public const long Revision = 7;

        /// <summary>The error for Compact requests; null for success.</summary>
        public Status? Refusal { get; init; }

        public List<CompactionRequest> Asked { get; } = [];

        public TimeSpan TimeGiven { get; private set; }

        public override Task<RangeResponse> Range(RangeRequest request, ServerCallContext context) =>
            Task.FromResult(new RangeResponse { Header = new ResponseHeader { Revision = Revision } });

        public override Task<CompactionResponse> Compact(CompactionRequest request, ServerCallContext context)
        {
            TimeGiven = context.Deadline - DateTime.UtcNow - TestMembers.ExtraTime;
            Asked.Add(request);
            return Refusal is { } why
                ? Task.FromException<CompactionResponse>(new RpcException(why))
                : Task.FromResult(new CompactionResponse { Header = new ResponseHeader { Revision = Revision } });
        }
    }
}
