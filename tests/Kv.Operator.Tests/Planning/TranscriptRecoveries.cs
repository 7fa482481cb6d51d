using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Planning;

/// <summary>Reads a transcript's recovery. <c>restore=SOURCE:MEMBER</c> is a confirmed KvRestore, <c>recover</c> is
/// the annotation, and <c>begun</c> is what <c>step</c> belongs to if that is neither. A recovery without a member was
/// begun by an earlier operator.</summary>
internal static class TranscriptRecoveries
{
    public static AnnotatedRequest? RequestOf(Command command) => command.Has("recover")
        ? new AnnotatedRequest(command.Text("recover")) { Problem = command.Has("refusal") ? "(why)" : null }
        : null;

    public static RecoveryRecord? RecordOf(Command command) => command.Has("step")
        ? Parse(command.Text("begun", command.Text("restore", command.Text("recover", ""))), 2) with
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
