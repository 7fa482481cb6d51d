using Etcdserverpb;
using k8s.Models;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Members;
using Kv.Operator.Resources.MemberPods;
using Kv.Testing;

namespace Kv.Operator.Tests.Members;

/// <summary>Tests what the operator reads about a member's own checks.</summary>
[Quick]
public sealed class DataCheckTests
{
    [Theory]
    [InlineData(1798761600, "2027-01-01")]
    [InlineData(0, null)]
    [InlineData(99999999999999999, null)]
    public void A_member_without_a_complete_check_has_no_time(long time, string? day)
    {
        ObservedMemberStatus status =
            MemberDescriptions.ToReport("demo-0", new() { CheckedAt = time, RepairedAt = time }, members: null).Answer;

        Assert.Equal(day, status.CheckedAt?.ToString("yyyy-MM-dd", null));
        Assert.Equal(status.CheckedAt, status.RepairedAt);
    }

    [Theory]
    [InlineData("memberID:7 alarm:NOSPACE ", true)]
    [InlineData("etcdserver: no leader", false)]
    public void An_etcd_member_shows_its_alarms_and_cannot_be_sealed(string error, bool hasAlarms)
    {
        var status = new StatusResponse { Version = "3.5.30", RaftIndex = 9, Errors = { error } };

        MemberReport report =
            MemberDescriptions.ToReport("etcd-0", MemberDescriptions.OfEtcd(status, "3.5.0"), members: null);

        Assert.Equal(hasAlarms, report.HasAlarms);
        Assert.True(report.Answer is { Version: "3.5.30", ClusterVersion: "3.5.0", RaftIndex: 9, Seal: null });
    }

    [Theory]
    [InlineData("db: the rows do not match the file's checksum", false)]
    [InlineData("""the end of a stack trace","exit-reason":"DatabaseDamaged"}""", true)]
    [InlineData("""{"level":"fatal","error":"damaged","exit-reason":"LogDamaged"}""", false)]
    [InlineData("""{"level":"fatal","error":"damaged","exit-reason":"NoRoomToRepair"}""", false)]
    [InlineData("""{"level":"fatal","error":"damaged","exit-reason":"EntriesLost"}""", false)]
    [InlineData("""{"level":"fatal","error":"damaged","exit-reason":"OfALaterRelease"}""", false)]
    public void Only_a_members_own_evidence_lets_its_volume_be_deleted(string error, bool isBad) =>
        Assert.Equal(isBad, ReadEnded(error).ReportsBadData);

    [Fact]
    public void The_last_line_of_a_killed_member_is_no_verdict() =>
        Assert.False(ReadEnded("the database is damaged", code: 137).ReportsBadData);

    [Theory]
    [InlineData("""{"error":"no space left","exit-reason":"DiskFull"}""", true)]
    [InlineData("""{"error":"no space left","exit-reason":"NoRoomToRepair"}""", false)]
    [InlineData("""{"error":"permission denied","exit-reason":"Other"}""", true)]
    [InlineData("write db: no space left on device", true)]
    [InlineData("Error: invalid configuration", true)]
    public void A_full_volume_prevents_a_replacement_unless_only_the_repair_lacks_room(string error, bool isExternal) =>
        Assert.Equal(
            (isExternal, !isExternal), (ReadEnded(error).HasExternalProblem, ReadEnded(error).LacksRoomToRepair));

    private static ObservedPod ReadEnded(string error, int code = 1)
    {
        var ended = new V1ContainerState { Terminated = new() { ExitCode = code, Message = error } };
        var pod = new V1Pod
        {
            Metadata = new() { Name = "demo-0", Uid = "1" },
            Spec = new() { Containers = [new() { Name = MemberPod.Container }] },
            Status = new() { ContainerStatuses = [new() { Name = MemberPod.Container, State = ended }] },
        };

        return ObservedStateReader.Read(pod, "demo-0", "uid");
    }
}
