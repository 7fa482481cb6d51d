using Kv.Operator.Tests.Admission;
using Kv.Operator.Tests.Charts;
using Kv.Operator.Tests.Commands;
using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.EarlierReleases;
using Kv.Operator.Tests.Monitoring;
using Kv.Operator.Tests.Ordering;
using Kv.Operator.Tests.RealNodes;
using Kv.Operator.Tests.Reconciling;
using Kv.Operator.Tests.Scenarios;
using Xunit.Sdk;
using Xunit.v3;

// These tests mostly wait for processes, so more threads than cores keep the CPUs busy.
[assembly: Parallelization(MaxThreads = 3)]
[assembly: TestCollectionOrderer(typeof(LongestFirst))]

namespace Kv.Operator.Tests.Ordering;

/// <summary>Starts the slowest collections first, so that the run does not end with one of them running alone.
/// </summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    private static readonly string[] Long =
    [
        nameof(ArchiveTests), "RestoreDrillTests", nameof(NodeLossTests), nameof(IssuerChangeTests),
        nameof(ReleaseUpgradeScenarios), nameof(MemberScenarios), DocsCollection.Name, UntimedScenarioCollection.Name,
        nameof(StormTests), nameof(CrashTests), nameof(InstallTests), nameof(StagedAlertTests),
        nameof(RecoveryScenarios), nameof(AdoptionScenarios), nameof(StoredByReleaseTests), nameof(BitnamiTests),
        nameof(ContainerTests), nameof(AuthScenarios), nameof(ReplacementTests), nameof(VolumeProtectionTests),
        nameof(ScaleScenarios), nameof(SnapshotScenarios), nameof(UpDownTests), nameof(RightsTests),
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
