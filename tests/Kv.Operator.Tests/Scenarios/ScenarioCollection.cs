namespace Kv.Operator.Tests.Scenarios;

/// <summary>These scenarios run serially and never alongside other tests, because some measure time.</summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class ScenarioCollection : ICollectionFixture<ScenarioFixture>
{
    public const string Name = "Scenarios";
}
