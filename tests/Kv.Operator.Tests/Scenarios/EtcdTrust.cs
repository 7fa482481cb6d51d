using System.Text;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Members;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>The CA of an external etcd cluster. It issues the certificates of all its clients and members.</summary>
internal sealed class EtcdTrust
{
    private readonly ScenarioFixture _site;
    private readonly TestAuthority _authority = new("authority of the etcds");

    public EtcdTrust(ScenarioFixture site)
    {
        _site = site;
        Client = Issue("client", []);
    }

    /// <summary>The CA bundle and certificate for a client.</summary>
    public TlsCredentials Client { get; }

    /// <summary>Creates or replaces a Secret with a server and client certificate for these hosts.</summary>
    public Task KeepAsync(string secretName, IReadOnlyList<string> hosts) =>
        WriteAsync(_site, secretName, Issue(secretName, hosts));

    /// <summary>Writes a Secret with a certificate for the members of a cluster.</summary>
    public Task KeepForMembersAsync(string secretName, string cluster)
    {
        string[] hosts = [$"{cluster}.{_site.Space}.svc", $"*.{cluster}-peers.{_site.Space}.svc"];
        return KeepAsync(secretName, [.. hosts, .. hosts.Select(host => $"{host}.cluster.local")]);
    }

    public static async Task<TlsCredentials> ReadAsync(ScenarioFixture site, string secretName)
    {
        V1Secret? secret = await site.Client.GetAsync<V1Secret>(secretName, site.Space);
        string Text(string key) => Encoding.UTF8.GetString(secret!.Data![key]);
        return new TlsCredentials(Text("ca.crt"), Text("tls.crt"), Text("tls.key"));
    }

    /// <summary>Writes a Secret with a certificate from any authority.</summary>
    public static async Task WriteAsync(ScenarioFixture site, string secretName, TlsCredentials trust)
    {
        V1Secret? there = await site.Client.GetAsync<V1Secret>(secretName, site.Space);
        var secret = new V1Secret
        {
            Metadata = new V1ObjectMeta
            {
                Name = secretName,
                NamespaceProperty = site.Space,
                ResourceVersion = there?.ResourceVersion(),
            },
            Type = "kubernetes.io/tls",
            Data = new Dictionary<string, byte[]>
            {
                ["ca.crt"] = Encoding.UTF8.GetBytes(trust.Authorities),
                ["tls.crt"] = Encoding.UTF8.GetBytes(trust.Certificate),
                ["tls.key"] = Encoding.UTF8.GetBytes(trust.Key),
            },
        };
        if (there is null)
            await site.Client.CreateAsync(secret);
        else
            await site.Client.PatchAsync(there, MergePatches.Of(secret));
    }

    // Sandbox processes connect from 127.0.0.1 regardless of their listen address, and both etcd and kv-node check a
    // peer's source address against its certificate.
    private TlsCredentials Issue(string name, IReadOnlyList<string> hosts)
    {
        TestCertificate made = _authority.Issue(name, new TestCertificateOptions
        {
            Hosts = hosts.Count == 0 ? [] : [.. hosts, "localhost"],
            Uses = [TestAuthority.ServerUse, TestAuthority.ClientUse],
        });
        return new TlsCredentials(_authority.Pem, made.ChainPem, made.KeyPem);
    }
}
