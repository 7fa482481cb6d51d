namespace Kv.Testing;

/// <summary>A simulated power failure. It is thrown by the interrupted operation and by all later ones, until
/// <see cref="SimulatedDisk.Crash"/> restores power. It is not an IOException, so the code under test does not handle
/// it as one.</summary>
public sealed class SimulatedCrashException(long operation)
    : Exception($"the machine lost its power at disk operation {operation}");
