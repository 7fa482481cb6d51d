using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Planning;

/// <summary>Reads a transcript's recovery. <c>restore=SOURCE:MEMBER</c> is a confirmed KvRestore, and <c>begun</c> is
/// what <c>step</c> belongs to otherwise. A recovery without a member has no KvRestore.</summary>
internal static class TranscriptRecoveries
{
    public static RecoveryRecord? RecordOf(Command command) => command.Has("step")
        ? Parse(command.Text("begun", command.Text("restore", "")), 2) with
        {
            Step = Enum.Parse<RecoveryStep>(command.Text("step"), ignoreCase: true),
            FirstSerial = (int)command.Number("next", 0),
            StartedAt = DateTimeOffset.UnixEpoch + TimeSpan.FromDays(1),
        }
        : null;

    public static ObservedRestore[] RestoresOf(Command command, DateTimeOffset now)
    {
        if (!command.Has("restore"))
            return [];
        RecoveryRecord recovery =
            Parse(command.Text("restore"), command.Has("begun") ? 3 : command.Has("step") ? 2 : 1);
        return
        [
            new ObservedRestore(recovery, command.Has("unformed") ? 0UL : 7UL)
            {
                NeedsQuorumLoss = recovery.Source == RecoverySource.Survivor,
                ExpiresAt = now + TimeSpan.FromMinutes(command.Has("expired") ? 0 : 1),
            },
        ];
    }

    private static RecoveryRecord Parse(string text, int number)
    {
        string[] parts = text.Split(':');
        var source = Enum.Parse<RecoverySource>(parts[0], ignoreCase: true);
        return new RecoveryRecord(text, number)
        {
            Source = source,
            Member = parts.ElementAtOrDefault(1) ?? "",
            Snapshot = source == RecoverySource.Snapshot ? "daily" : "",
            RestoreUid = parts.Length > 1 ? text : "",
        };
    }
}
