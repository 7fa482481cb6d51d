namespace Kv.Simulation.Tests.Checks;

/// <summary>The simulation found a violated invariant.</summary>
public sealed class SimulationFailedException(string finding) : Exception(finding);
