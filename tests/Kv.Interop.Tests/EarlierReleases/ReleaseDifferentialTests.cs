using System.Runtime.CompilerServices;
using Kv.Interop.Tests.Differential;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.EarlierReleases;

/// <summary>Compares a cluster of this build, the last release and etcd with a lone etcd; see
/// <see cref="DifferentialRun"/>. A member can change its program at each restart, so a run has upgrades and rollbacks.
/// </summary>
[OutsideGate("It builds the last release. MixedDifferentialTests makes the same checks without that release.")]
public sealed class ReleaseDifferentialTests
{
    [Theory]
    [Seeds(1)]
    public async Task Members_of_two_releases_and_of_etcd_answer_like_a_lone_etcd(int seed)
    {
        NodeProgram release = await NodeProgram.OfReleaseAsync(FindLastRelease());
        await DifferentialRun.RunAsync(seed, release, ReferenceEtcd.Program);
    }

    private static string FindLastRelease([CallerFilePath] string test = "") =>
        File.ReadLines(Path.GetFullPath("../../../releases.txt", test)).Last(line => line.Length > 0)[..8];
}
