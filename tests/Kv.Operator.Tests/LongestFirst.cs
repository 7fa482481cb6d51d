using Kv.Operator.Tests;
using Kv.Operator.Tests.Charts;
using Kv.Operator.Tests.RealNodes;
using Kv.Operator.Tests.Reconciling;
using Kv.Operator.Tests.Scenarios;
using Xunit.Sdk;
using Xunit.v3;

// Much of what these tests do is to wait for processes: more of them than there are processors keep those busy.
[assembly: CollectionBehavior(MaxParallelThreads = 3)]
[assembly: TestCollectionOrderer(typeof(LongestFirst))]

namespace Kv.Operator.Tests;

/// <summary>Begins with what takes minutes, so that in the end no processor waits for the last of it.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    private static readonly string[] Long =
    [
        PatientCollection.Name, nameof(StormTests), nameof(CrashTests), nameof(InstallTests),
        nameof(RecoveryScenarios), nameof(NodeLossTests), nameof(ContainerTests),
    ];

    public IReadOnlyCollection<T> OrderTestCollections<T>(IReadOnlyCollection<T> testCollections)
        where T : ITestCollection => [.. testCollections.OrderBy(PlaceOf)];

    private static int PlaceOf<T>(T collection)
        where T : ITestCollection
    {
        int place = Array.FindIndex(
            Long, name => collection.TestCollectionDisplayName.Contains(name, StringComparison.Ordinal));
        return place < 0 ? Long.Length : place;
    }
}
