namespace Kv.Simulation.Tests;

/// <summary>The result of a run. The trace hash identifies the exact sequence of events.</summary>
internal sealed record SimulationReport(
    int Seed,
    ulong TraceHash,
    TimeSpan Simulated,
    long Events,
    int Operations,
    int Answered,
    long Revisions,
    int LedTerms,
    int Faults,
    int Snapshots,
    int MemberChanges)
{
    public int Repairs { get; init; }

    public override string ToString() =>
        $"seed {Seed}: {Simulated.TotalSeconds:F0} s, {Events} events, {Answered} of {Operations} requests answered, "
        + $"{Revisions} revisions, {LedTerms} terms, {Faults} faults, {Snapshots} snapshots sent, "
        + $"{MemberChanges} changes of members, trace {TraceHash:x16}";
}
