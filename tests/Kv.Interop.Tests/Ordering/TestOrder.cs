using Kv.Interop.Tests.Archives;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Ordering;
using Kv.Interop.Tests.Overload;
using Kv.Interop.Tests.Sessions;
using Kv.Interop.Tests.Starting;
using Kv.Interop.Tests.Tls;
using Kv.Interop.Tests.Tls.Hierarchies;
using Kv.Interop.Tests.Wire;
using Kv.Testing;

[assembly: TestCollectionOrderer(typeof(TestOrder))]

namespace Kv.Interop.Tests.Ordering;

public sealed class TestOrder() : LongestFirst(
    nameof(MixedClusterTests), nameof(HistoryClusterTests), nameof(SettingsTests), nameof(ArchiveCommandTests),
    nameof(TlsTests), nameof(SessionTests), nameof(SmallMemoryTests), nameof(WatchReplayTests),
    nameof(HierarchyTests));
