using Kv.Operator.Api;

namespace Kv.Operator.Backups.Restores;

/// <summary>The next state of a KvRestore, to be written to its status. If <see cref="Basis"/> or <see cref="Plan"/> is
/// null, the status keeps the value that it already has.</summary>
internal sealed record RestoreStep(RestorePhase Phase, string Message)
{
    public KvRestoreBasis? Basis { get; init; }

    public KvRestorePlan? Plan { get; init; }

    public static RestoreStep Refuse(string why) => new(RestorePhase.Refused, why);

    public static RestoreStep Fail(string why) =>
        new(RestorePhase.Failed, $"{why.TrimEnd('.')}. The cluster was not changed.");
}
