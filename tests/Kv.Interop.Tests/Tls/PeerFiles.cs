using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Tls;

/// <summary>The peer TLS files of a cluster. Each member has a certificate for its own address, and all share one
/// common name.</summary>
internal sealed class PeerFiles : IDisposable
{
    public const string CommonName = "member";

    // The source address of local connections, regardless of the sender's listen address.
    private const string Source = "127.0.0.1";

    private readonly TempDirectory _folder = new();
    private readonly Dictionary<string, TestCertificateOptions> _members = [];

    public PeerFiles() => Trust(Authority);

    /// <summary>The CA that issues member certificates.</summary>
    public TestAuthority Authority { get; set; } = new("peers");

    /// <summary>The path of the trusted CA bundle.</summary>
    public string TrustedPath { get; set; } = "ca.crt";

    /// <summary>Adds the peer TLS settings.</summary>
    public NodeSettings Complete(NodeSettings settings, params string[] flags)
    {
        string name = settings.Name;
        _members[name] = new TestCertificateOptions { Hosts = [settings.PeerAddress.Split(':')[0], Source] };
        Issue(name);
        return settings with
        {
            PeerScheme = "https",
            Extra =
            [
                "--peer-cert-file", _folder[name + ".crt"], "--peer-key-file", _folder[name + ".key"],
                "--peer-client-cert-auth", "--peer-trusted-ca-file", _folder[TrustedPath], .. flags,
            ],
        };
    }

    /// <summary>Reissues every member's certificate from the current CA.</summary>
    public void IssueAgain()
    {
        foreach (string name in _members.Keys)
            Issue(name);
    }

    /// <summary>Atomically replaces the trusted CA bundle.</summary>
    public void Trust(params IEnumerable<TestAuthority> authorities)
    {
        string path = _folder[TrustedPath];
        File.WriteAllText(path + ".new", string.Concat(authorities.Select(each => each.Pem)));
        File.Move(path + ".new", path, overwrite: true);
    }

    /// <summary>Whether the node's peer port accepts this client certificate.</summary>
    public static async Task<bool> IsLetInAsync(NodeProcess node, TestCertificate? shown)
    {
        using var http = new HttpClient(new SocketsHttpHandler
        {
            SslOptions = new SslClientAuthenticationOptions
            {
                ClientCertificateContext = shown is null
                    ? null
                    : SslStreamCertificateContext.Create(
                        shown.Certificate, additionalCertificates: null, offline: true),
                RemoteCertificateValidationCallback = (_, certificate, _, _) => certificate is X509Certificate2,
            },
        });
        try
        {
            return (await http.GetStringAsync(new Uri(node.Settings.PeerUrl + "/version"))).Contains("etcdserver");
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    public void Dispose() => _folder.Dispose();

    private void Issue(string name) =>
        Authority.Issue(CommonName, _members[name]).WriteTo(_folder[name + ".crt"], _folder[name + ".key"]);
}
