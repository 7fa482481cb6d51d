using Kv.Operator.Members;
using Kv.Testing;

namespace Kv.Operator.Tests.Members;

/// <summary>Creates clients whose short timeouts do not expire on a busy machine.</summary>
internal static class TestMembers
{
    /// <summary>The time that is added to the deadline of each call.</summary>
    public static readonly TimeSpan ExtraTime = TimeSpan.FromMinutes(2);

    public static MemberChannels Channels() => new(TimeProvider.System) { ConnectLimit = ExtraTime };

    /// <summary>gRPC compares deadlines with the system's clock, so a clock that is ahead extends them.</summary>
    public static GrpcMemberClient Client(MemberChannels channels) =>
        new(channels, new ManualTime(DateTimeOffset.UtcNow + ExtraTime));
}
