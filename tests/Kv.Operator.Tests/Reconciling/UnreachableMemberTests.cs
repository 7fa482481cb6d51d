using k8s.Models;
using Kv.Operator.Clusters.Recording;
using Kv.Operator.Members;
using Kv.Operator.Resources.MemberPods;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

[Quick]
public sealed class UnreachableMemberTests
{
    [Theory]
    [InlineData(ConnectionFailure.ConnectionRefused, 3, false, false)]
    [InlineData(ConnectionFailure.ConnectionRefused, 60, true, false)]
    [InlineData(ConnectionFailure.ConnectionRefused, 60, false, true)]
    [InlineData(ConnectionFailure.TlsError, 3, true, true)]
    [InlineData(ConnectionFailure.Timeout, 60, true, true)]
    public void A_closed_port_is_no_fault_while_a_member_starts_or_loads_its_data(
        string reason, int runningSeconds, bool isAdvancing, bool isFault)
    {
        var node = new V1ContainerStatus
        {
            Name = MemberPod.Container,
            Started = true,
            State = new() { Running = new() { StartedAt = DateTime.UnixEpoch } },
        };
        DateTime now = DateTime.UnixEpoch.AddSeconds(runningSeconds);

        Assert.Equal(isFault, AccessConditions.IsProblem(new ConnectionFailure(reason, ""), node, isAdvancing, now));
    }
}
