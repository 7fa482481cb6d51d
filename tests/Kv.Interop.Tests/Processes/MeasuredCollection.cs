namespace Kv.Interop.Tests.Processes;

/// <summary>Timing-sensitive tests, which run serially and never alongside other tests.</summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public static class MeasuredCollection
{
    public const string Name = "Measured";
}
