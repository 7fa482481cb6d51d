namespace Kv.Simulation.Tests.World;

/// <summary>The simulation found a violated invariant.</summary>
public sealed class SimulationFailedException(string finding) : Exception(finding);
