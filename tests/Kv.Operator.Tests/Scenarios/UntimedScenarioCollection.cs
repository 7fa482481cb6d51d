namespace Kv.Operator.Tests.Scenarios;

/// <summary>Scenarios that are not timing-sensitive. They run serially in their own sandbox, in parallel with other
/// tests.</summary>
[CollectionDefinition(Name)]
public sealed class UntimedScenarioCollection : ICollectionFixture<ScenarioFixture>
{
    public const string Name = "Patient scenarios";
}
