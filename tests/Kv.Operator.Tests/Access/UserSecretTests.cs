using k8s.Models;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Access.Revocation;
using Kv.Operator.Access.Users;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Backups;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Access;

/// <summary>A KvUser's Secret grants only that user's rights, and only in that user's cluster.</summary>
[Quick]
public sealed class UserSecretTests : IDisposable
{
    private readonly MemoryApi _api = new(new CallFaultInjector(), TimeProvider.System);

    [Theory]
    [InlineData("demo-root-login")]
    [InlineData("demo-operator-login")]
    [InlineData("demo-user-tls")]
    public async Task A_KvUser_cannot_take_the_name_of_one_of_its_clusters_Secrets(string name)
    {
        await Assert.ThrowsAsync<UserProblemException>(() => KeepAsync(User("default", name), Layout("default")));

        Assert.Empty(_api.All<V1Secret>());
    }

    [Fact]
    public async Task The_Secret_of_another_clusters_KvUser_is_not_used_as_a_login()
    {
        const string Name = "demo-root-login";
        await KeepAsync(User("default", Name), Layout("default", "other"));

        await Assert.ThrowsAsync<BlockedException>(() =>
            GeneratedLogins.CreateAsync(_api, Layout("default"), Name, "root", CancellationToken.None));
        Assert.Null(new LoginSecret(Name).Read(SecretIn("default")));
    }

    [Fact]
    public async Task Cert_manager_is_not_asked_to_write_into_the_Secret_of_a_KvUser()
    {
        await KeepAsync(User("default", "demo-client-tls"), Layout("default", "other"));
        ClusterLayout layout = Layout("default");
        layout.Cluster.Spec.Tls!.Client = new() { Issuer = CertificateIssuer.CertManager, IssuerRef = new() };

        await Assert.ThrowsAsync<BlockedException>(() => new CertificateManager(_api, TimeProvider.System)
            .PrepareAsync(layout, mayChange: true, CancellationToken.None));
        Assert.Empty(_api.All<V1Certificate>());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_copy_in_another_namespace_gets_its_own_address_and_password(bool isOfEarlierRelease)
    {
        await KeepAsync(User("prod", "shop"), Layout("prod"));
        var copy = new V1Secret
        {
            Metadata = SnapshotCopies.CopyOf(SecretIn("prod").Metadata),
            Data = SecretIn("prod").Data,
        };
        copy.Metadata.NamespaceProperty = "default";
        if (isOfEarlierRelease)
        {
            copy.Metadata.Annotations!.Remove("kvoperator.io/written-in");
            copy.SetLabel(Names.VeleroRestore, "drill");
        }

        _api.Add(copy);

        await UserSecret.EmptyCopyAsync(_api, User("default", "shop"), CancellationToken.None);
        Assert.Equal("", SecretIn("default").Text("endpoints"));
        await KeepAsync(User("default", "shop"), Layout("default"));

        Assert.Equal("http://demo.default.svc:2379", SecretIn("default").Text("endpoints"));
        Assert.NotEqual(SecretIn("prod").Text("password"), SecretIn("default").Text("password"));
    }

    [Fact]
    public async Task A_Secret_that_another_namespace_has_delivered_is_not_taken_for_a_copy()
    {
        await KeepAsync(User("default", "shop"), Layout("default"));
        _api.Change<V1Secret>("shop", secret => secret.SetAnnotation(Names.User, "prod/shop"));

        var problem =
            await Assert.ThrowsAsync<UserProblemException>(() => KeepAsync(User("default", "shop"), Layout("default")));

        Assert.Equal("SecretExists", problem.Reason);
        Assert.NotEmpty(SecretIn("default").Text("password"));
    }

    public void Dispose() => _api.Dispose();

    private static V1KvUser User(string space, string secret) => new()
    {
        Metadata = new() { Name = "shop", NamespaceProperty = space, Uid = $"user-{space}" },
        Spec = new KvUserSpec { Secret = new() { Name = secret } },
    };

    private static ClusterLayout Layout(string space, string name = "demo") => new(
        new V1KvCluster
        {
            Metadata = new() { Name = name, NamespaceProperty = space, Uid = $"{name}-{space}" },
            Spec = new KvClusterSpec { Tls = Ports.Plain },
        },
        new OperatorDefaults());

    private V1Secret SecretIn(string space) => _api.All<V1Secret>().Single(each => each.Namespace() == space);

    private async Task KeepAsync(V1KvUser user, ClusterLayout layout)
    {
        var secret = new UserSecret(_api, layout, user, new RegisterSecret(_api, layout));
        await secret.LoadAsync(CancellationToken.None);
        await secret.KeepAsync(new UserIssuer(null, null), isTolerated: false, DateTimeOffset.UnixEpoch, default);
    }
}
