using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;
using Kv.Node.Tests.Configuration;
using Kv.Node.Tests.Logging;
using Kv.Server.Configuration;
using Kv.Server.Crypto;
using Kv.Server.Tls;
using Kv.Testing;

namespace Kv.Node.Tests.Tls;

public sealed class SelfSignedCertificateTests : IDisposable
{
    private readonly TempDirectory _folder = new();
    private readonly RecordingLogger _log = new();

    private string CertificatePath => _folder["data/fixtures/client/cert.pem"];

    private string KeyPath => _folder["data/fixtures/client/key.pem"];

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void The_certificate_covers_the_listener_hosts()
    {
        Load(TimeProvider.System, "--self-signed-cert-validity", "3");
        using X509Certificate2 made = X509CertificateLoader.LoadCertificateFromFile(CertificatePath);

        Assert.True(CertificateNames.MatchesHost(made, "127.0.0.1"));
        Assert.True(CertificateNames.MatchesHost(made, "::1"));
        Assert.True(CertificateNames.MatchesHost(made, "localhost"));
        Assert.False(CertificateNames.MatchesHost(made, "127.0.0.9"));
        Assert.InRange((made.NotAfter - made.NotBefore).TotalDays, (3 * 365) - 1, (3 * 365) + 1);
        Assert.Contains("Warning: automatically generate certificates", _log.Lines[0]);
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, new FileInfo(KeyPath).UnixFileMode);
        Assert.False(Directory.Exists(_folder["data/fixtures/peer"]));
    }

    [Fact]
    public void The_certificate_is_reused_until_it_expires()
    {
        Load(TimeProvider.System);
        byte[] first = File.ReadAllBytes(CertificatePath);
        Load(TimeProvider.System);
        Assert.Equal(first, File.ReadAllBytes(CertificatePath));

        Load(new LaterTime(TimeSpan.FromDays(366)));
        Assert.NotEqual(first, File.ReadAllBytes(CertificatePath));
        byte[] second = File.ReadAllBytes(CertificatePath);

        File.Delete(KeyPath);
        Load(TimeProvider.System);
        Assert.NotEqual(second, File.ReadAllBytes(CertificatePath));
    }

    [Fact]
    public void An_invalid_existing_key_is_not_overwritten()
    {
        Load(TimeProvider.System);
        File.WriteAllText(KeyPath, "nonsense");

        Assert.Throws<TlsFileException>(() => Load(TimeProvider.System));
    }

    [Fact]
    public void Validity_is_capped_at_the_maximum_date()
    {
        Load(TimeProvider.System, "--self-signed-cert-validity", "9223372036854775807");
        using X509Certificate2 made = X509CertificateLoader.LoadCertificateFromFile(CertificatePath);

        Assert.True(made.NotAfter.Year >= 9999);
    }

    [Fact]
    public async Task A_client_can_use_the_certificate_as_a_trust_anchor()
    {
        await using SecuredServer server = await SecuredServer.StartAsync(["--auto-tls"]);
        string pem = File.ReadAllText(server["data/fixtures/client/cert.pem"]);
        var anchors = TrustAnchors.FromPem(pem);
        await using SslStream stream = await server.ConnectAsync(options =>
        {
            options.CertificateChainPolicy = ChainPolicies.TrustingNothing();
            options.CertificateChainPolicy.CustomTrustStore.ImportFromPem(pem);
            options.RemoteCertificateValidationCallback = (_, shown, chain, errors) =>
                (errors & SslPolicyErrors.RemoteCertificateChainErrors) == 0
                && anchors.FindFault((X509Certificate2)shown!, chain!, CertificateUse.Serving) is null;
        });

        Assert.True(stream.IsAuthenticated);
    }

    private void Load(TimeProvider time, params string[] more)
    {
        const string Urls = "https://127.0.0.1:1,https://[::1]:1,https://localhost:1,unixs://a.sock";
        NodeConfiguration configuration = ConfigurationReaderTests.Read(
        [
            "--data-dir", _folder["data"], "--auto-tls", "--listen-client-urls", Urls,
            "--advertise-client-urls", "https://127.0.0.1:1", .. more,
        ]);
        Assert.NotNull(NodeTls.Load(configuration, time, _log).Clients);
    }

    private sealed class LaterTime(TimeSpan by) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + by;
    }
}
