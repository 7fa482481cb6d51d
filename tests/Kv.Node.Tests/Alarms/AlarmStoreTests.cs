using System.Text.Json;
using Etcdserverpb;
using Kv.Node.Tests.Leases;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Alarms;

public sealed class AlarmStoreTests : IDisposable
{
    private readonly BackendOnDisk _disk = new();

    public void Dispose() => _disk.Dispose();

    [Fact]
    public void An_alarm_stays_active_across_restarts_until_deactivated()
    {
        var alarms = new AlarmStore(_disk.Backend);
        Assert.False(alarms.HasNoSpace);
        AlarmMember raised = alarms.Activate(7, AlarmType.Nospace);
        Assert.Same(raised, alarms.Activate(7, AlarmType.Nospace)); // idempotent
        alarms.Activate(3, AlarmType.Corrupt);

        _disk.Reopen();
        alarms = new AlarmStore(_disk.Backend);
        Assert.True(alarms.HasNoSpace);
        Assert.True(alarms.IsCorrupt);
        Assert.Equal(raised, Assert.Single(alarms.Raised(AlarmType.Nospace)));
        Assert.Equal(2, alarms.Raised(AlarmType.None).Count());

        Assert.Equal(raised, alarms.Deactivate(7, AlarmType.Nospace));
        Assert.Null(alarms.Deactivate(7, AlarmType.Nospace));
        Assert.Null(alarms.Deactivate(7, AlarmType.Corrupt));
        Assert.False(alarms.HasNoSpace);

        _disk.Reopen();
        alarms = new AlarmStore(_disk.Backend);
        Assert.Equal([3ul], alarms.Raised(AlarmType.None).Select(alarm => alarm.MemberID));
        Assert.True(alarms.IsCorrupt);
    }

    [Theory]
    [InlineData("3.5.30", "nospace")]
    [InlineData("3.7.1", "nospace")]
    [InlineData("3.7.1", "clean")]
    public void Reads_the_alarms_that_etcd_stored(string version, string variant)
    {
        using var disk = BackendOnDisk.OfFixture($"{version}-{variant}");
        using JsonDocument expected = Fixture.Json($"{version}-expected");
        IEnumerable<string> alarms = expected.RootElement
            .GetProperty("variants").GetProperty(variant).GetProperty("after_restart").GetProperty("alarms")
            .EnumerateArray()
            .Select(alarm => $"memberID:{alarm.GetProperty("member_id").GetProperty("dec").GetUInt64()} " +
                $"alarm:{alarm.GetProperty("alarm").GetString()}");
        Assert.Equal(alarms, new AlarmStore(disk.Backend).Texts().Select(text => text.TrimEnd()));
    }
}
