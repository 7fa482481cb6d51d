using System.Security.Cryptography;
using Authpb;
using Etcdserverpb;
using Google.Protobuf;
using k8s.Models;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Members;
using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>Applies the manifests in docs/applications.md with one member each, and connects as each adopter
/// does.</summary>
[OutsideGate("ExampleTests validates these manifests, and UserScenarios tests users and their Secrets.")]
public sealed class AdopterTests(ScenarioFixture site) : IClassFixture<ScenarioFixture>
{
    [Fact]
    public async Task Kamaji_can_add_a_tenant_and_sign_its_certificate()
    {
        await using ScenarioCluster cluster = await ApplyAsync("tenants");
        cluster.Trust = await EtcdTrust.ReadAsync(site, "tenants-user-root-tls");
        var auth = new Auth.AuthClient((await UserClient.OfAsync(cluster, "tenants-user-root-tls")).Invoker);
        var keys = new Permission
        {
            PermType = Permission.Types.Type.Readwrite,
            Key = ByteString.CopyFromUtf8("/a/"),
            RangeEnd = ByteString.CopyFromUtf8("/a0"),
        };
        await auth.UserAddAsync(new() { Name = "a", Options = new() { NoPassword = true } });
        await auth.RoleAddAsync(new() { Name = "a" });
        await auth.RoleGrantPermissionAsync(new() { Name = "a", Perm = keys });
        await auth.UserGrantRoleAsync(new() { User = "a", Role = "a" });

        V1Secret? authority = await site.Client.GetAsync<V1Secret>("tenants-ca", site.Space);
        IssuedCertificate issued = new IssuedCertificate(authority.Text("tls.crt"), authority.Text("tls.key"))
            .Issue("a", [], DateTimeOffset.UtcNow, TimeSpan.FromDays(1), RandomNumberGenerator.GetBytes(16));
        await EtcdTrust.WriteAsync(
            site, "tenant", new TlsCredentials(authority.Text("tls.crt"), issued.Certificate, issued.Key));
        UserClient tenant = await UserClient.OfAsync(cluster, "tenant");
        Assert.True(await tenant.CanWriteAsync("/a/1"));
        Assert.False(await tenant.CanReadAsync("/b/1"));
    }

    [Fact]
    public async Task HyperShift_finds_its_key_names_and_they_follow_a_rotation_of_the_CA()
    {
        await using ScenarioCluster cluster = await ApplyAsync("hosted");
        await UserClient.UntilAsync(site, "hosted-client");
        cluster.Trust = await EtcdTrust.ReadAsync(site, "hosted-user-tls");
        Task<UserClient> ConnectAsync() => UserClient.OfAsync(
            cluster, "hosted-client",
            "ca.crt=etcd-client-ca.crt", "tls.crt=etcd-client.crt", "tls.key=etcd-client.key");
        UserClient before = await ConnectAsync();
        Assert.True(await before.CanWriteAsync("/kubernetes.io/a"));

        await cluster.AnnotateAsync(Names.RotateAuthority, "1");
        await cluster.UntilAsync("rotate", current => current.Status.AuthorityRotation is not null);
        await site.UntilAsync("the rotation to end", async () =>
        {
            // The rotation waits for the test's own connections, too.
            cluster.Trust = await EtcdTrust.ReadAsync(site, "hosted-user-tls");
            return (await cluster.GetAsync()).Status.AuthorityRotation is null;
        });

        UserClient after = await ConnectAsync();
        Assert.NotEqual(before.Text("tls.crt"), after.Text("tls.crt"));
        Assert.True(await after.CanReadAsync("/kubernetes.io/a"));
    }

    [Fact]
    public async Task APISIX_finds_its_password()
    {
        await using ScenarioCluster cluster = await ApplyAsync("gateway");
        await UserClient.UntilAsync(site, "apisix");
        cluster.Trust = await EtcdTrust.ReadAsync(site, "gateway-user-tls");
        UserClient apisix = await UserClient.OfAsync(cluster, "apisix-etcd", "password=etcd-root-password");

        Assert.True(await apisix.CanWriteAsync("/apisix/routes/1"));
        Assert.False(await apisix.CanWriteAsync("/other"));
    }

    [Fact]
    public async Task Milvus_needs_no_login_and_the_cluster_does_not_count_as_open()
    {
        await using ScenarioCluster cluster = await ApplyAsync("milvus-store");

        Assert.True(await (await UserClient.OfAsync(cluster, "none")).CanWriteAsync("by-dev/meta"));
        Assert.False(ScenarioCluster.IsTrue(await cluster.GetAsync(), "Open"));
    }

    /// <summary>Applies the manifest that defines the cluster with this name.</summary>
    private async Task<ScenarioCluster> ApplyAsync(string name)
    {
        string manifest = DocPage.Blocks("docs/applications.md", "yaml")
            .Single(block => block.Contains($"metadata: {{ name: {name} }}", StringComparison.Ordinal))
            .Replace($"name: {name} }}\nspec:", $"name: {name} }}\nspec:\n  replicas: 1", StringComparison.Ordinal);
        await site.Kubectl.RunWithAsync(manifest, "apply", "-n", site.Space, "-f", "-");
        var cluster = new ScenarioCluster(site, name);
        await cluster.UntilAsync("be ready", ScenarioCluster.IsReady);
        return cluster;
    }
}
