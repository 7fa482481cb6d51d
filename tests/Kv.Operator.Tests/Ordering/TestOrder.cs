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
using Kv.Testing;
using Xunit.v3;

// These tests mostly wait for processes, so more threads than cores keep the CPUs busy.
[assembly: Parallelization(MaxThreads = 3)]
[assembly: TestCollectionOrderer(typeof(TestOrder))]

namespace Kv.Operator.Tests.Ordering;

public sealed class TestOrder() : LongestFirst(
    "HistorySequenceTests", nameof(ProductionUpgradeTests),
    nameof(ArchiveTests), "RestoreDrillTests", nameof(RollScenarios), nameof(IssuerChangeTests),
    nameof(MemberScenarios), nameof(ReleaseUpgradeScenarios), nameof(CrashTests), nameof(StormTests),
    nameof(RecoveryScenarios), nameof(AdoptionScenarios), nameof(SwitchedOffNodeTests), nameof(BitnamiTests),
    DocsCollection.Name, UntimedScenarioCollection.Name, nameof(InstallTests), nameof(StagedAlertTests),
    nameof(AuthScenarios), nameof(UpgradeScenarios), nameof(StoredSitesTests), nameof(StoredByReleaseTests),
    nameof(ContainerTests), nameof(ReplacementTests), nameof(VolumeProtectionTests), nameof(ScaleScenarios),
    nameof(SnapshotScenarios), nameof(RenamedCopyTests), nameof(UserScenarios), nameof(WayBackScenarios),
    nameof(UpDownTests), nameof(RightsTests));
