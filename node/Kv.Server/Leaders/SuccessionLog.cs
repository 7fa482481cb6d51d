using Kv.Raft;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Leaders;

/// <summary>Says what a leader does about a member with a higher priority.</summary>
internal static partial class SuccessionLog
{
    public static void Write(ILogger log, Succession succession, NodeId voter)
    {
        string member = MemberIds.ToText(voter.Value);
        Outranked(log, member, succession switch
        {
            Succession.NotSteady => "waiting until it has answered and kept up for a while, without a slow disk, and "
                + "reaches as many voters as this member",
            Succession.Holding => "waiting, because the last transfer is too recent",
            _ => "transferring leadership",
        });
    }

    [LoggerMessage(LogLevel.Information, "another member has a higher leader priority")]
    private static partial void Outranked(ILogger log, string preferredMemberId, string action);
}
