using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Operator.Api;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

public sealed class IssuerChangeTests : RealNodeTest
{
    [RealFact]
    public async Task The_peers_change_to_a_supplied_certificate_under_load()
    {
        await using ScenarioCluster cluster = await CreateAsync(3, spec => spec.Tls = new TlsSpec { Peer = new() });
        await SupplyAsync($"*.{cluster.Name}-peers.{Site.Space}.svc.cluster.local");
        await cluster.UntilReadyAsync(TimeSpan.FromMinutes(3));
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed: 1, clientRate: 5);

        await cluster.ChangeAsync("""{"tls":{"peer":{"issuer":"Secret","secretName":"own"}}}""");
        V1KvCluster changed = await cluster.UntilReadyAsync(TimeSpan.FromMinutes(6));

        Assert.Equal("own", changed.Status.Tls!.Settings!.Peer!.SecretName);
        Assert.All(cluster.Pods, pod => Assert.Contains(pod.Spec.Volumes!, each => each.Secret?.SecretName == "own"));
        await load.MoreAsync(10, ScenarioCluster.WaitTimeout);
        await load.MustHoldAsync();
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
        request = new CertificateRequest("CN=peer", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(names.Build());
        using X509Certificate2 leaf = request.Create(authority, now.AddHours(-1), now.AddDays(60), [1]);
        await File.WriteAllTextAsync(folder["ca.crt"], authority.ExportCertificatePem());
        await File.WriteAllTextAsync(folder["tls.crt"], leaf.ExportCertificatePem());
        await File.WriteAllTextAsync(folder["tls.key"], key.ExportPkcs8PrivateKeyPem());
        await KubectlAsync("create", "secret", "generic", "own", $"--from-file={folder.Path}");
    }
}
