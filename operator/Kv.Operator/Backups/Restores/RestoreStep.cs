using Kv.Operator.Api;

namespace Kv.Operator.Backups.Restores;

/// <summary>The next state of a KvRestore. Its basis and its plan stay once they are set.</summary>
internal sealed record RestoreStep(RestorePhase Phase, string Message)
{
    public KvRestoreBasis? Basis { get; init; }

    public KvRestorePlan? Plan { get; init; }

    public static RestoreStep Refuse(string why) => new(RestorePhase.Refused, why);

    public static RestoreStep Fail(string why) =>
        new(RestorePhase.Failed, $"{why.TrimEnd('.')}. The cluster was not changed.");
}
