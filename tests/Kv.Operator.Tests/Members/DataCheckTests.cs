using Grpc.Core;
using k8s.Models;
using Kv.Operator.Members;
using Kv.Operator.Objects;
using Kv.Operator.Observing;
using Kv.Operator.Planning;
using Kv.Testing;

namespace Kv.Operator.Tests.Members;

/// <summary>Tests what the operator reads about a member's own checks.</summary>
[Quick]
public sealed class DataCheckTests
{
    [Theory]
    [InlineData("1798761600", "at revision 9: a=1, b=2", "2027-01-01", "at revision 9: a=1, b=2")]
    [InlineData("0", "none", null, "")]
    [InlineData("99999999999999999", "none", null, "")]
    public void A_member_without_a_complete_check_has_no_time(string time, string hashes, string? day, string read)
    {
        ObservedMemberStatus status = StatusHeaders.AddTo(
            new ObservedMemberStatus("demo-0", 1, 7),
            new Metadata { { "kv-checked", time }, { "kv-repaired", time }, { "kv-hashes", hashes } });

        Assert.Equal((day, read), (status.CheckedAt?.ToString("yyyy-MM-dd", null), status.Hashes));
        Assert.Equal(status.CheckedAt, status.RepairedAt);
    }

    [Theory]
    [InlineData("db: the rows do not match the file's checksum", true)]
    [InlineData("db: 5b found data inconsistency with peers; remove this member from the cluster", false)]
    public void Only_a_members_own_evidence_lets_its_volume_be_deleted(string error, bool isBad)
    {
        var ended = new V1ContainerState { Terminated = new() { ExitCode = 1, Message = error } };
        var pod = new V1Pod
        {
            Metadata = new() { Name = "demo-0", Uid = "1" },
            Spec = new() { Containers = [new() { Name = MemberPod.Container }] },
            Status = new() { ContainerStatuses = [new() { Name = MemberPod.Container, State = ended }] },
        };

        Assert.Equal(isBad, ObservedStateReader.Read(pod, "demo-0", "uid").ReportsBadData);
    }
}
