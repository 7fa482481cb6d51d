using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Members;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

[OutsideGate("RollScenarios changes TLS and the CA under load, and TrustTests simulates other changes.")]
public sealed class IssuerChangeTests : RealNodeTest
{
    private static readonly TimeSpan ChangeLimit = TimeSpan.FromMinutes(6);

    [RealFact]
    public async Task Both_ports_change_to_a_supplied_certificate_under_load()
    {
        await using ScenarioCluster cluster = await CreateAsync(3, spec =>
            spec.Tls = new TlsSpec { Client = new() { RequireClientCertificate = true }, Peer = new() });
        await SupplyAsync($"*.{cluster.Name}-peers.{Site.Space}.svc");
        await cluster.UntilAsync("be ready", ScenarioCluster.IsReady, ChangeLimit);
        TlsCredentials old = await ReadAsync($"{cluster.Name}-user-tls");
        TlsCredentials own = await ReadAsync("own");
        string both = $"{old.Authorities}\n{own.Authorities}";
        cluster.Trust = old with { Authorities = both };
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed: 1, clientRate: 5);

        const string Issuer = """{"issuer":"Secret","secretName":"own"}""";
        await cluster.ChangeAsync($$$"""{"tls":{"client":{{{Issuer}}},"peer":{{{Issuer}}} }}""");
        await cluster.UntilAsync(
            "present it", current => current.Status.Tls!.Client!.IssuerStep is "Presenting" or "Leaving", ChangeLimit);
        cluster.Trust = own with { Authorities = both };
        await cluster.UntilReadyAsync(ChangeLimit);
        cluster.Trust = own;

        Assert.All(cluster.Pods, pod => Assert.Equal(
            ["own", "own"], pod.Spec.Volumes!.Select(each => each.Secret?.SecretName).OfType<string>()));
        await load.MoreAsync(10, ScenarioCluster.WaitTimeout);
        await load.MustHoldAsync();
    }

    private async Task<TlsCredentials> ReadAsync(string name)
    {
        V1Secret secret = (await Site.Client.GetAsync<V1Secret>(name, Site.Space))!;
        string Text(string key) => Encoding.UTF8.GetString(secret.Data![key]);
        return new TlsCredentials(Text("ca.crt"), Text("tls.crt"), Text("tls.key"));
    }

    private async Task SupplyAsync(string host)
    {
        using var folder = new TempDirectory();
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var signer = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        DateTimeOffset now = DateTimeOffset.UtcNow;
        var request = new CertificateRequest("CN=own CA", signer, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        using X509Certificate2 authority = request.CreateSelfSigned(now.AddHours(-1), now.AddDays(90));
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(host);
        names.AddDnsName($"{host}.cluster.local");
        request = new CertificateRequest("CN=peer", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(names.Build());
        using X509Certificate2 leaf = request.Create(authority, now.AddHours(-1), now.AddDays(60), [1]);
        await File.WriteAllTextAsync(folder["ca.crt"], authority.ExportCertificatePem());
        await File.WriteAllTextAsync(folder["tls.crt"], leaf.ExportCertificatePem());
        await File.WriteAllTextAsync(folder["tls.key"], key.ExportPkcs8PrivateKeyPem());
        await KubectlAsync("create", "secret", "generic", "own", $"--from-file={folder.Path}");
    }
}
