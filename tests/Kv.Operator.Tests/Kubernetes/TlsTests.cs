using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes.Client;
using Kv.Kubernetes.Configuration;
using Kv.Kubernetes.Metrics;
using Kv.Testing;

namespace Kv.Operator.Tests.Kubernetes;

/// <summary>Tests server verification and client certificates.</summary>
[Quick]
public sealed class TlsTests : IDisposable
{
    private const string Address = "127.4.7.1";

    private readonly RuntimeMetrics _metrics = new();
    private readonly TestAuthority _authority = new("cluster");
    private readonly TempDirectory _folder = new();

    public void Dispose()
    {
        _folder.Dispose();
        _authority.Dispose();
        _metrics.Dispose();
    }

    [Fact]
    public async Task Only_the_cluster_CA_is_trusted_for_the_server()
    {
        using var stranger = new TestAuthority("stranger");
        await using var server = await ServerAsync(_authority, Address);

        Assert.True(await IsBelievedAsync(server, _authority));
        Assert.False(await IsBelievedAsync(server, stranger));
        Assert.False(await IsBelievedAsync(server, authority: null)); // the system's roots
    }

    [Fact]
    public async Task The_server_certificate_must_match_the_host_or_the_configured_name()
    {
        await using var server = await ServerAsync(_authority, "kube.example");

        Assert.False(await IsBelievedAsync(server, _authority));
        foreach (string name in (string[])["kube.example", "other"])
        {
            bool isBelieved = await IsBelievedAsync(server, _authority, config => config with { TlsServerName = name });
            Assert.Equal(name == "kube.example", isBelieved);
        }

        Assert.True(await IsBelievedAsync(server, authority: null, config => config with { SkipTlsVerify = true }));
    }

    [Fact]
    public async Task A_changed_CA_file_is_reloaded()
    {
        using var next = new TestAuthority("next");
        string path = Path.Combine(_folder.Path, "ca.crt");
        File.WriteAllBytes(path, _authority.Pem);
        await using var server = await ServerAsync(next, Address);
        var config = new KubernetesClientConfiguration { Host = server.Url, Authorities = TrustRoots.OfFile(path) };
        using var client = new KubernetesApiClient(config, _metrics);
        var refused = await Assert.ThrowsAsync<HttpRequestException>(() => client.GetAsync<V1Namespace>("n"));
        Assert.Matches("configured CA did not sign.*issuer is CN=next", refused.Message);

        File.WriteAllBytes(path, next.Pem);

        Assert.NotNull(await client.GetAsync<V1Namespace>("n"));
    }

    [Fact]
    public async Task A_client_certificate_is_presented_beside_a_token_and_reloaded_after_renewal()
    {
        var time = new ManualTime();
        await using var server = await ServerAsync(_authority, Address);
        File.WriteAllText(_folder["crt"], "");
        File.WriteAllText(_folder["key"], "");
        using var client = ClientOf(server, "{client-certificate: crt, client-key: key, token: t}", time);
        var second = _authority.Issue("second");

        await AskWithAsync(_authority.Issue("first"), minutes: 0);
        await AskWithAsync(second, minutes: 0);
        await AskWithAsync(second, minutes: 1);
        await AskWithAsync((_authority.Issue("half-written").Certificate, second.Key), minutes: 1);
        await AskWithAsync(("", ""), minutes: 1);

        Assert.Equal(
            ["CN=first", "CN=first", "CN=second", "CN=second", "CN=second"],
            server.Requests.Select(each => each.Certificate?.Subject));
        Assert.All(server.Requests, each => Assert.Equal("Bearer t", each.Header("Authorization")));

        Task AskWithAsync((string Certificate, string Key) pair, int minutes)
        {
            File.WriteAllText(_folder["crt"], pair.Certificate);
            File.WriteAllText(_folder["key"], pair.Key);
            time.Advance(TimeSpan.FromMinutes(minutes));
            return client.GetAsync<V1Namespace>("n");
        }
    }

    [Fact]
    public async Task The_certificate_of_an_exec_plugin_is_presented()
    {
        const string Version = "client.authentication.k8s.io/v1";
        await using var server = await ServerAsync(_authority, Address);
        (string clientCertificateData, string clientKeyData) = _authority.Issue("first");
        var status = new { clientCertificateData, clientKeyData };
        File.WriteAllText(
            _folder["an answer"],
            JsonSerializer.Serialize(new { apiVersion = Version, kind = "ExecCredential", status }));
        using var client = ClientOf(
            server,
            $"{{exec: {{apiVersion: {Version}, command: cat, args: ['{_folder["an answer"]}']}}}}",
            TimeProvider.System);

        await client.GetAsync<V1Namespace>("n");

        Assert.Equal("CN=first", server.Requests.Single().Certificate?.Subject);
    }

    private KubernetesApiClient ClientOf(FakeApiServer server, string user, TimeProvider time)
    {
        File.WriteAllBytes(_folder["ca"], _authority.Pem);
        File.WriteAllText(
            _folder["config"],
            ConfigurationTests.Simple(user, $"{{server: '{server.Url}', certificate-authority: ca}}"));
        return new(KubeConfigReader.Read([_folder["config"]], time), _metrics);
    }

    private static async Task<FakeApiServer> ServerAsync(TestAuthority authority, string name)
    {
        var server = await FakeApiServer.StartAsync(authority.IssueWithKey(name));
        server.On("GET /api/v1/namespaces/n", Answers.Json("""{"kind":"Namespace","metadata":{"name":"n"}}"""));
        return server;
    }

    private async Task<bool> IsBelievedAsync(
        FakeApiServer server,
        TestAuthority? authority,
        Func<KubernetesClientConfiguration, KubernetesClientConfiguration>? change = null)
    {
        var config = new KubernetesClientConfiguration
        {
            Host = server.Url,
            Authorities = authority is null ? null : TrustRoots.OfPem(authority.Pem),
        };
        using var client = new KubernetesApiClient(change is null ? config : change(config), _metrics);
        try
        {
            return await client.GetAsync<V1Namespace>("n") is not null;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
