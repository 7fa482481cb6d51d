using System.Security.Cryptography;
using System.Text;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Access.Revocation;
using Kv.Operator.Access.Users;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Testing;

namespace Kv.Operator.Tests.Access;

/// <summary>A source and its standby share a CA, but neither records the certificates that the other issues.</summary>
[Quick]
public sealed class TwoSiteRevocationTests : IDisposable
{
    private readonly UserWorld _source = new();
    private readonly UserWorld _standby = new(uid: "u-2");
    private int _copies;

    public enum Change
    {
        Delete,
        Renew,
        CreateAgain,
    }

    public void Dispose()
    {
        _source.Dispose();
        _standby.Dispose();
    }

    [Theory]
    [InlineData(Change.Delete, UserLoginKind.Certificate)]
    [InlineData(Change.Delete, UserLoginKind.Password)]
    [InlineData(Change.Renew, UserLoginKind.Certificate)]
    [InlineData(Change.Renew, UserLoginKind.Password)]
    [InlineData(Change.CreateAgain, UserLoginKind.Certificate)]
    [InlineData(Change.CreateAgain, UserLoginKind.Password)]
    public async Task A_change_at_both_sites_ends_the_other_sites_certificate(Change change, UserLoginKind login)
    {
        await StartAsync(login);
        (string ofSource, string ofStandby) = (_source.Certificate, _standby.Certificate);
        Assert.False(_source.IsRevoked(ofStandby) || await IsRevokedAfterPromotionAsync(ofSource));

        await ApplyAsync(change, _source, _standby);

        Assert.True(_source.IsRevoked(ofStandby));
        Assert.True(await IsRevokedAfterPromotionAsync(ofSource));
    }

    [Theory]
    [InlineData(Change.Renew)]
    [InlineData(Change.CreateAgain)]
    public async Task A_switchover_keeps_the_present_certificates_of_both_sites(Change change)
    {
        await StartAsync();
        string old = _source.Certificate;
        await ApplyAsync(change, _source);
        await CopyRegisterAsync();
        await ApplyAsync(change, _standby);

        await CopyRegisterAsync();

        Assert.True(await IsRevokedAfterPromotionAsync(old));
        Assert.False(await IsRevokedAfterPromotionAsync(_source.Certificate));
        Assert.False(await IsRevokedAfterPromotionAsync(_standby.Certificate));
    }

    [Fact]
    public async Task A_copy_from_before_a_change_spares_no_certificate()
    {
        await StartAsync();
        await CopyRegisterAsync();
        string old = _source.Certificate;

        await ApplyAsync(Change.CreateAgain, _source, _standby);
        _standby.World.RestartOperator();
        await RunAsync(minutes: 1);

        Assert.True(await IsRevokedAfterPromotionAsync(old));
    }

    [Fact]
    public async Task A_later_renewal_at_the_source_works_after_a_forced_promotion()
    {
        await StartAsync();
        await ApplyAsync(Change.Renew, _source, _standby);
        await RunAsync(minutes: 5);

        await ApplyAsync(Change.Renew, _source);

        Assert.False(await IsRevokedAfterPromotionAsync(_source.Certificate));
    }

    [Fact]
    public async Task A_standby_whose_clock_is_ahead_escapes_no_revocation()
    {
        _standby.World.Clock.Advance(TimeSpan.FromMinutes(4));
        await StartAsync();
        string ofStandby = _standby.Certificate;

        await ApplyAsync(Change.CreateAgain, _source);

        Assert.True(_source.IsRevoked(ofStandby));
        Assert.False(_source.IsRevoked(_source.Certificate));
    }

    [Fact]
    public async Task A_certificate_that_the_standby_issues_to_a_deleted_user_stays_revoked_when_the_user_returns()
    {
        await StartAsync();
        await ApplyAsync(Change.Delete, _source);
        await RunAsync(minutes: 5);
        await ApplyAsync(Change.Renew, _standby);
        Assert.True(_source.IsRevoked(_standby.Certificate));

        _source.AddUser();
        await RunAsync(minutes: 1);

        Assert.Equal((true, false), (_source.IsRevoked(_standby.Certificate), _source.IsRevoked(_source.Certificate)));
    }

    [Fact]
    public async Task A_user_that_leaves_the_clusters_spec_loses_the_certificate_of_the_standby()
    {
        static string CertificateAt(UserWorld site, string user) =>
            site.SecretOf($"demo-user-{user}-tls").Text("tls.crt");
        _source.World.Change(cluster => cluster.Spec.Tls!.Client!.Users = ["app", "web"]);
        await StartAsync();

        _source.World.Change(cluster => cluster.Spec.Tls!.Client!.Users = ["web"]);
        await RunAsync(minutes: 1);
        _source.World.Change(cluster => cluster.Spec.Tls!.Client!.Users = ["app", "web"]);
        await RunAsync(minutes: 1);

        Assert.True(_source.IsRevoked(CertificateAt(_standby, "app")));
        Assert.False(_source.IsRevoked(CertificateAt(_standby, "web")));
        Assert.False(_source.IsRevoked(CertificateAt(_source, "app")));
    }

    [Fact]
    public async Task A_certificate_with_a_random_serial_number_works_until_its_user_is_revoked()
    {
        await StartAsync();
        DateTimeOffset now = _source.World.Clock.GetUtcNow();
        IssuedCertificate shared = AuthoritySecretFormat.Read(_source.SecretOf("demo-ca")!).Current;
        string IssueBy(IssuedCertificate authority, string user) =>
            authority.Issue(user, [], now, AuthorityPlan.LeafLife, RandomNumberGenerator.GetBytes(16)).Certificate;
        Assert.False(_source.IsRevoked(IssueBy(shared, "shop")));

        await ApplyAsync(Change.Delete, _source);

        Assert.True(_source.IsRevoked(IssueBy(shared, "shop")));
        Assert.False(_source.IsRevoked(IssueBy(shared, "other")));
        var unrelated = IssuedCertificate.MakeAuthority("unrelated", now, TimeSpan.FromDays(1));
        Assert.False(_source.IsRevoked(IssueBy(unrelated, "shop")));
    }

    [Fact]
    public async Task A_revoked_user_outlasts_a_lost_register_and_leaves_the_list_when_its_certificates_have_expired()
    {
        await StartAsync();
        await ApplyAsync(Change.CreateAgain, _source, _standby);
        string ofStandby = _standby.Certificate;

        _source.Api.Remove<V1Secret>(UserWorld.Register);
        await RunAsync(minutes: 1);
        Assert.Equal((true, false), (_source.IsRevoked(ofStandby), _source.IsRevoked(_source.Certificate)));

        _standby.World.Clock.Advance(TimeSpan.FromDays(91));
        await _standby.World.RunAsync(minutes: 1);
        Assert.Equal(RevocationList.Empty, await ListAfterPromotionAsync());
    }

    [Fact]
    public async Task A_standby_that_gets_another_CA_issues_all_its_certificates_again()
    {
        await StartAsync();
        var other = IssuedCertificate.MakeAuthority("other", _source.World.Clock.GetUtcNow(), TimeSpan.FromDays(999));
        var ofSource = new ClusterLayout(_source.World.Cluster!, new());
        V1Secret copy = AuthoritySecretFormat.Write(ofSource, new AuthorityState(other), requestedRotation: "");
        copy.Metadata.OwnerReferences = null;

        _standby.Api.Add(copy);
        await RunAsync(minutes: 1);

        foreach (string name in (string[])["demo-client-tls", "demo-user-tls", "shop"])
        {
            V1Secret? secret = _standby.SecretOf(name);
            Assert.True(new IssuedCertificate(secret.Text("tls.crt"), "").IsBy(other, []), name);
            Assert.Equal(other.Certificate, secret.Text("ca.crt").Trim());
        }
    }

    private async Task StartAsync(UserLoginKind login = UserLoginKind.Certificate)
    {
        _source.ChangeUser(user => user.Spec.Login = login);
        _standby.ChangeUser(user => user.Spec.Login = login);
        await _source.StartAsync();

        _standby.World.Change(cluster =>
        {
            cluster.Spec = KubernetesJson.Clone(_source.World.Cluster!.Spec);
            cluster.Spec.Standby = new StandbySpec();
        });
        V1Secret authority = KubernetesJson.Clone(_source.SecretOf("demo-ca")!);
        authority.Metadata.OwnerReferences = null;
        _standby.Api.Add(authority);
        await _standby.World.RunAsync(minutes: 1);
        string users = EtcdUser.RightsOf(_standby.Api.All<V1KvUser>()).Digest;
        _standby.World.Change(cluster => cluster.Status.Standby = new KvStandbyStatus { Users = users });
        await RunAsync(minutes: 1);
    }

    private async Task ApplyAsync(Change change, params UserWorld[] sites)
    {
        foreach (UserWorld site in sites)
        {
            UserLoginKind? login = site.Api.All<V1KvUser>().Single().Spec.Login;
            if (change == Change.Renew)
                site.ChangeUser(user => user.SetAnnotation(Names.RenewCertificate, $"{site.World.Clock.GetUtcNow()}"));
            else
                site.Api.Remove<V1KvUser>("shop");
            if (change != Change.CreateAgain)
                continue;
            site.AddUser();
            site.ChangeUser(user => user.Spec.Login = login);
        }

        await RunAsync(minutes: 3);
    }

    /// <summary>Does what the plugin's commands standby and switchover do.</summary>
    private Task CopyRegisterAsync()
    {
        _standby.Api.Add(new V1Secret
        {
            Metadata = new() { Name = "demo-source-certificates", NamespaceProperty = "default" },
            Data = new Dictionary<string, byte[]>(_source.SecretOf(UserWorld.Register)!.Data)
            {
                ["copied-at"] = Encoding.UTF8.GetBytes($"{++_copies}"),
            },
        });
        return RunAsync(minutes: 1);
    }

    private async Task RunAsync(int minutes)
    {
        await _source.World.RunAsync(minutes);
        await _standby.World.RunAsync(minutes);
    }

    private async Task<bool> IsRevokedAfterPromotionAsync(string pem) =>
        UserWorld.IsListed(pem, await ListAfterPromotionAsync());

    /// <summary>Returns the list that the standby's first member would start with.</summary>
    private async Task<string> ListAfterPromotionAsync()
    {
        var secret = new RegisterSecret(_standby.Api, new ClusterLayout(_standby.World.Cluster!, new()));
        DateTimeOffset now = _standby.World.Clock.GetUtcNow();
        await secret.LoadAsync(inForce: [], now, CancellationToken.None);
        return secret.ListAt(now);
    }
}
