using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;

namespace Kv.Interop.Tests.Clusters;

public sealed class ClusterQuotaTests
{
    private const int PutsMax = 2000;

    public static TheoryData<NodeProgram> Programs => [NodeProgram.Ours, NodeProgram.Etcd35];

    /// <summary>Each member must enforce its quota even if all writes arrive through another member. Otherwise its disk
    /// would fill up.</summary>
    [Theory]
    [MemberData(nameof(Programs))]
    public async Task A_member_without_client_writes_raises_its_own_NOSPACE_alarm(NodeProgram program)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            [program, program],
            settings => settings with { Extra = settings.Name == "m2" ? ["--quota-backend-bytes", "1"] : [] });
        using var client = new ApiClient(cluster.Nodes["m1"].Url);
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("a") };
        ApiException refused = await Assert.ThrowsAsync<ApiException>(async () =>
        {
            for (int count = 0; count < PutsMax; count++)
                await client.CallAsync<PutResponse>("KV/Put", put);
        });
        Assert.Equal("etcdserver: mvcc: database space exceeded", refused.Detail);

        using var other = new ApiClient(cluster.Nodes["m2"].Url);
        StatusResponse full = await other.CallAsync<StatusResponse>("Maintenance/Status", new StatusRequest());
        AlarmResponse alarms = await client.CallAsync<AlarmResponse>("Maintenance/Alarm", new AlarmRequest());
        Assert.Equal(full.Header.MemberId, Assert.Single(alarms.Alarms).MemberID);
    }
}
