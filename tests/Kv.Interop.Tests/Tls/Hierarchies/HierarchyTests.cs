using System.Security.Cryptography.X509Certificates;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Tls.Hierarchies;

/// <summary>Offers generated certificate hierarchies to etcd and to kv-node, and compares their verdicts. The gate runs
/// the first seed. All seeds together make 5,000 hierarchies.</summary>
public sealed class HierarchyTests(ITestOutputHelper output)
{
    private const int HierarchiesPerSeed = 100;

    // A member that gives up a slow dial seems to refuse. An acceptance is certain, so only refusals are tried again.
    private const int RetriesMax = 40;

    [Theory]
    [Seeds(50, Few = 1)]
    public async Task KvNode_and_etcd_give_the_same_verdict_on_clients_peers_and_servers(int seed)
    {
        var random = new Random(seed);
        IEnumerable<int> numbers = Enumerable.Range(0, HierarchiesPerSeed);
        Hierarchy[] hierarchies = [.. numbers.Select(number => new HierarchyGenerator(random, number).Generate())];
        await using var etcd = new ChainJudge(NodeProgram.Etcd35, hierarchies);
        await using var ours = new ChainJudge(NodeProgram.Ours, hierarchies);

        List<string> differences = [];
        foreach (Role role in Enum.GetValues<Role>())
            differences.AddRange(await CompareAsync(etcd, ours, hierarchies, role));

        Assert.True(differences.Count == 0, string.Join("\n\n", differences));
    }

    private async Task<List<string>> CompareAsync(ChainJudge etcd, ChainJudge ours, Hierarchy[] hierarchies, Role role)
    {
        List<string> differences = [];
        int accepted = 0;
        int deliberate = 0;
        foreach (Hierarchy hierarchy in hierarchies)
        {
            bool etcdAccepts = await etcd.AcceptsAsync(hierarchy, role);
            bool weAccept = await ours.AcceptsAsync(hierarchy, role);
            accepted += etcdAccepts ? 1 : 0;
            if (etcdAccepts == weAccept)
                continue;

            ChainJudge refusing = etcdAccepts ? ours : etcd;
            string accepting = etcdAccepts ? "etcd" : "kv-node";
            if (etcdAccepts && MayBeRefusedByOpenSsl(hierarchy, role))
                deliberate++;
            else if (await KeepsRefusingAsync(refusing, hierarchy, role))
                differences.Add($"As a {role}, only {accepting} accepts {hierarchy}\n{refusing.LogOf(role)}");
        }

        output.WriteLine(
            $"{role}: etcd accepts {accepted} of {hierarchies.Length}; {deliberate} listed differences, "
            + $"{differences.Count} others");

        // The comparison would say nothing if a fault of the test made all verdicts the same.
        Assert.InRange(accepted, hierarchies.Length / 4, hierarchies.Length * 3 / 4);
        return differences;
    }

    private static async Task<bool> KeepsRefusingAsync(ChainJudge judge, Hierarchy hierarchy, Role role)
    {
        int retries = role == Role.Server ? RetriesMax : 0;
        for (int retry = 0; retry < retries; retry++)
        {
            if (await judge.AcceptsAsync(hierarchy, role))
                return false;
        }

        return true;
    }

    /// <summary>The one difference from docs/concepts/compatibility.md that the generator can produce. In TLS 1.2,
    /// OpenSSL ends the handshake with a server whose elliptic key is not for signatures. Go ignores that usage.
    /// </summary>
    private static bool MayBeRefusedByOpenSsl(Hierarchy hierarchy, Role role)
    {
        if (role != Role.Server || !hierarchy.UsesTls12 || hierarchy.Leaf.Key.IsRsa)
            return false;
        using X509Certificate2 leaf = X509CertificateLoader.LoadCertificate(hierarchy.Sent[0].Bytes);
        return leaf.Extensions.OfType<X509KeyUsageExtension>()
            .Any(extension => !extension.KeyUsages.HasFlag(X509KeyUsageFlags.DigitalSignature));
    }
}
