using k8s.Models;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Access.Revocation;
using Kv.Operator.Api;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Access;

/// <summary>A certificate that was replaced on request, or whose user was deleted, gets on the members' list.</summary>
[Quick]
public sealed class RevocationTests : IDisposable
{
    private readonly UserWorld _users = new();

    private Harness World => _users.World;

    public void Dispose() => _users.Dispose();

    [Fact]
    public async Task A_requested_renewal_revokes_all_earlier_certificates_after_an_overlap()
    {
        await _users.StartAsync();
        string first = _users.Certificate;
        await PassDaysAsync(61);
        string second = _users.Certificate;
        Assert.NotEqual(first, second);
        Assert.False(_users.IsRevoked(first));

        _users.ChangeUser(user => user.SetAnnotation(Names.RenewCertificate, "leaked"));
        await World.RunAsync(minutes: 1);
        Assert.False(_users.IsRevoked(first) || _users.IsRevoked(second));
        await World.RunAsync(minutes: 2);

        Assert.True(_users.IsRevoked(first) && _users.IsRevoked(second));
        Assert.False(_users.IsRevoked(_users.Certificate));
        await PassDaysAsync(30);
        Assert.Equal((false, true), (_users.IsRevoked(first), _users.IsRevoked(second)));
    }

    [Theory]
    [InlineData(1, CallFault.DiesBefore)]
    [InlineData(1, CallFault.DiesAfter)]
    [InlineData(2, CallFault.DiesAfter)]
    [InlineData(3, CallFault.DiesAfter)]
    [InlineData(3, CallFault.LostBefore)]
    public async Task A_requested_renewal_survives_a_fault_at_any_write(int write, CallFault fault)
    {
        await _users.StartAsync();
        string old = _users.Certificate;
        int writes = 0;
        World.CallFaultInjector.Strike =
            call => call.Before is V1Secret && ++writes == write ? fault : CallFault.None;

        _users.ChangeUser(user => user.SetAnnotation(Names.RenewCertificate, "leaked"));
        await World.RunAsync(minutes: 4);

        Assert.NotEmpty(World.Failures);
        Assert.Equal((true, false), (_users.IsRevoked(old), _users.IsRevoked(_users.Certificate)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_deleted_Secret_or_a_change_to_a_password_revokes_the_certificate(bool isDeleted)
    {
        await _users.StartAsync();
        string old = _users.Certificate;

        if (isDeleted)
            _users.Api.Remove<V1Secret>("shop");
        else
            _users.ChangeUser(user => user.Spec.Login = UserLoginKind.Password);
        await World.RunAsync(minutes: 4);

        Assert.Equal((true, false), (_users.IsRevoked(old), _users.IsRevoked(_users.Certificate)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_next_user_of_a_name_gets_its_rights_only_after_the_revocation(bool isSecretGone)
    {
        await _users.StartAsync();
        string old = _users.Certificate;

        _users.Api.Remove<V1KvUser>("shop");
        if (isSecretGone)
            _users.Api.Remove<V1Secret>("shop");
        _users.AddUser();
        World.RestartOperator();
        await World.StepUntilAsync(() => _users.Status.Phase is not null);
        Assert.Equal(("Pending", true, false), (_users.Status.Phase, _users.IsRevoked(old), World.Auth!.Has("shop")));

        await World.StepUntilAsync(() => _users.Status.Phase == "Ready");
        Assert.False(_users.IsRevoked(_users.Certificate));
    }

    [Fact]
    public async Task A_deleted_user_is_revoked_without_authentication_and_stays_so_in_a_new_pod()
    {
        using var open = new UserWorld(isAuthEnabled: null);
        open.ChangeUser(user => user.Spec.Permissions = UserWorld.AllKeys);
        await open.StartAsync();
        string old = open.Certificate;

        open.Api.Remove<V1KvUser>("shop");
        await open.World.StepAsync();
        Assert.True(open.IsRevoked(old));

        open.World.Auth = null;
        open.Api.Remove<V1Pod>("demo-0");
        await open.World.StepUntilAsync(() => open.Api.All<V1Pod>().Count > 0);
        Assert.True(open.IsRevoked(old));
    }

    [Fact]
    public async Task A_KvUser_that_only_the_cache_lacks_keeps_its_certificate()
    {
        await _users.StartAsync();

        World.Auth!.IsCacheEmpty = true;
        await World.RunAsync(minutes: 1);

        Assert.False(_users.IsRevoked(_users.Certificate));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_certificates_of_both_CAs_are_revoked_during_a_rotation(bool isKeyLost)
    {
        await _users.StartAsync();
        string ofOld = _users.Certificate;
        if (isKeyLost)
            _users.Api.Remove<V1Secret>("demo-ca");
        World.Change(cluster => cluster.SetAnnotation(Names.RotateAuthority, "1"));
        if (isKeyLost)
        {
            await World.StepUntilAsync(() => World.Cluster!.Status.AuthorityRotation is not null);
            string confirmation = World.Cluster!.Status.AuthorityRotationOverride!;
            World.Change(cluster => cluster.SetAnnotation(Names.RefuseClients, confirmation));
        }

        await World.StepUntilAsync(() => _users.Certificate != ofOld);
        string ofNew = _users.Certificate;
        Assert.False(_users.IsRevoked(ofOld));

        _users.Api.Remove<V1KvUser>("shop");
        await World.StepAsync();

        Assert.True(_users.IsRevoked(ofOld) && _users.IsRevoked(ofNew));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_lost_register_leaves_the_list_in_force_and_is_rebuilt(bool isDamaged)
    {
        string old = await RenewAsync();
        string present = _users.Certificate;

        if (isDamaged)
            _users.Api.Change<V1Secret>(UserWorld.Register, secret => secret.Data[StoredRegister.Key][40] ^= 0xff);
        else
            _users.Api.Remove<V1Secret>(UserWorld.Register);
        await World.RunAsync(minutes: 1);

        Assert.Equal((present, true, false), (_users.Certificate, _users.IsRevoked(old), _users.IsRevoked(present)));
        Assert.Single(World.Events, each => each.Contains("was missing or damaged", Ordinal));
        _users.Api.Remove<V1KvUser>("shop");
        await World.StepAsync();
        Assert.True(_users.IsRevoked(old) && _users.IsRevoked(present));
    }

    [Fact]
    public async Task A_member_gets_a_valid_list_although_the_register_is_damaged()
    {
        await _users.StartAsync();
        World.Auth = null;
        _users.Api.Change<V1Secret>(UserWorld.Register, secret => secret.Data[StoredRegister.Key] = [1, 2, 3]);

        _users.Api.Remove<V1Pod>("demo-0");
        await World.SettleAsync();

        Assert.Equal(RevocationList.Empty, _users.Api.All<V1Pod>().Single().GetAnnotation(Names.RevokedCertificates));
    }

    [Fact]
    public async Task The_register_lasts_as_long_as_the_volumes()
    {
        await _users.StartAsync();

        Assert.Contains(
            _users.SecretOf(UserWorld.Register).OwnerReferences(), owner => owner.Uid == World.ClaimOf("demo-0").Uid());
    }

    [Fact]
    public async Task Users_that_a_backup_tool_has_restored_keep_their_certificates()
    {
        string revoked = await RenewAsync();
        string present = _users.Certificate;

        _users.Api.Remove<V1KvUser>("shop");
        _users.AddUser();
        foreach (string name in (string[])["shop", UserWorld.Register])
            _users.Api.Change<V1Secret>(name, secret => secret.Metadata.OwnerReferences = null);
        await World.RunAsync(minutes: 3);

        Assert.Equal(present, _users.Certificate);
        Assert.Equal((true, false), (_users.IsRevoked(revoked), _users.IsRevoked(present)));
    }

    [Fact]
    public async Task A_promoted_standby_accepts_the_sources_certificates_unless_they_are_revoked()
    {
        string revoked = await RenewAsync();
        using var other = new UserWorld();
        await other.StartAsync();
        other.World.Change(cluster => cluster.Spec.Standby = new StandbySpec());
        other.Api.Add(new V1Secret
        {
            Metadata = new() { Name = "demo-source-certificates", NamespaceProperty = "default" },
            Data = _users.SecretOf(UserWorld.Register)!.Data,
        });
        await other.World.RunAsync(minutes: 3);
        Assert.Equal((true, false), (other.IsRevoked(revoked), other.IsRevoked(_users.Certificate)));

        other.Api.Remove<V1KvUser>("shop");
        await other.World.StepAsync();
        Assert.True(other.IsRevoked(_users.Certificate));
    }

    [Fact]
    public async Task A_user_that_leaves_the_clusters_spec_is_revoked_and_returns_with_a_new_certificate()
    {
        using var open = new UserWorld(isAuthEnabled: null);
        open.Api.Remove<V1KvUser>("shop");
        open.World.Change(cluster => cluster.Spec.Tls!.Client!.Users = ["app", "web"]);
        await open.StartAsync();
        string CertificateOf(string user) => open.SecretOf($"demo-user-{user}-tls").Text("tls.crt");
        string old = CertificateOf("app");

        open.World.Change(cluster => cluster.Spec.Tls!.Client!.Users = ["web"]);
        await open.World.RunAsync(minutes: 1);
        Assert.Equal((true, false), (open.IsRevoked(old), open.IsRevoked(CertificateOf("web"))));

        open.World.Change(cluster => cluster.Spec.Tls!.Client!.Users = ["app", "web"]);
        await open.World.RunAsync(minutes: 1);
        Assert.False(open.IsRevoked(CertificateOf("app")));
        Assert.Null(open.World.Cluster!.Status.Auth);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_user_that_the_spec_leaves_out_is_not_revoked_before_the_settings_are_recalled(bool isDeleted)
    {
        using var open = new UserWorld(isAuthEnabled: null);
        open.Api.Remove<V1KvUser>("shop");
        open.World.Change(cluster => cluster.Spec.Tls!.Client!.Users = ["app"]);
        await open.StartAsync();
        string certificate = open.SecretOf("demo-user-app-tls").Text("tls.crt");

        if (isDeleted)
        {
            await open.World.DeleteAsync();
            open.World.ApplyAsWritten(new KvClusterSpec { Replicas = 1 });
        }
        else
        {
            open.World.Change(cluster => (cluster.Spec.Tls, cluster.Status) = (null, new()));
        }

        await open.World.PassUsersAsync();
        await open.StartAsync();

        Assert.False(open.IsRevoked(certificate));
    }

    [Fact]
    public async Task The_pod_of_an_earlier_operator_stays_and_the_statuses_say_that_it_reads_no_list()
    {
        await _users.StartAsync();
        _users.Api.Change<V1Pod>("demo-0", pod => pod.Spec.Containers[0].Args.Remove(RevocationMount.Flag));
        string uid = _users.Api.All<V1Pod>().Single().Uid();

        string old = await RenewAsync();

        Assert.Equal(uid, _users.Api.All<V1Pod>().Single().Uid());
        Assert.EndsWith("or you delete them: demo-0.", _users.Status.Message, Ordinal);
        Assert.EndsWith("or you delete them: demo-0.", World.Cluster!.Status.Auth!.Message, Ordinal);
        _users.Api.Remove<V1Pod>("demo-0");
        await World.RunAsync(minutes: 2);
        Assert.True(_users.IsRevoked(old));
        Assert.Null(World.Cluster!.Status.Auth!.Message);
    }

    [Fact]
    public async Task A_list_in_the_spec_keeps_its_flag()
    {
        const string Flag = "--client-crl-file=/etc/revoked/list.crl";
        World.Change(cluster => cluster.Spec.Pod = new PodSpec { Flags = [Flag] });

        await _users.StartAsync();

        V1Container node = _users.Api.All<V1Pod>().Single().Spec.Containers[0];
        Assert.Equal(Flag, Assert.Single(node.Args, flag => flag.Contains("crl", Ordinal)));
        Assert.Contains("because the spec sets --client-crl-file", _users.Status.Message, Ordinal);
    }

    [Fact]
    public void A_full_register_refuses_more_and_fits_into_a_Secret_and_a_pod()
    {
        var register = new CertificateRegister();
        DateTimeOffset now = World.Clock.GetUtcNow();
        foreach (string name in (string[])["old", "new"])
        {
            var authority = IssuedCertificate.MakeAuthority($"namespace/cluster {name}", now, TimeSpan.FromDays(1));
            var template = CertificateRecord.Of(authority.Certificate, "", "");
            CertificateRecord Next(int number) => template with
            {
                Serial = $"00FF{Guid.NewGuid():N}"[..34],
                User = $"application-{number}",
                Holder = $"{Guid.NewGuid()}",
                ExpiresAt = now.AddSeconds(number),
                RevokedAt = now.AddSeconds(-number),
            };
            for (int number = 0; number < CertificateRegister.PerAuthorityMax; number++)
                register.Add(Next(number));
            Assert.False(register.TryAdd(Next(0)));
        }

        register.Revoke(_ => true, now);
        register.UpdateRevokedUsers(now);
        byte[] stored = new StoredRegister(register.Records) { Users = register.RevokedUsers }.ToBytes();
        Assert.InRange(stored.Length, 1, 1_000_000);
        var secret = new V1Secret { Data = new Dictionary<string, byte[]> { [StoredRegister.Key] = stored } };
        Assert.Equal(register.Records, StoredRegister.Read(secret)!.Certificates);
        foreach (int count in (int[])[2 * CertificateRegister.PerAuthorityMax, 2000, 0])
        {
            HashSet<CertificateRecord> expired = [.. register.Records.Skip(count)];
            register.Forget(expired.Contains);
            var list = MembersList.Of(register, salvaged: null, "u-1", now);
            Assert.False(list.IsComplete);
            Assert.InRange(list.Pem.Length, 200 << 10, 220 << 10);
        }
    }

    /// <summary>Renews the certificate on request, and returns the old one after its overlap.</summary>
    private async Task<string> RenewAsync()
    {
        await _users.StartAsync();
        string old = _users.Certificate;
        _users.ChangeUser(user => user.SetAnnotation(Names.RenewCertificate, "leaked"));
        await World.RunAsync(minutes: 3);
        return old;
    }

    private Task PassDaysAsync(int days)
    {
        World.Clock.Advance(TimeSpan.FromDays(days));
        return World.RunAsync(minutes: 1);
    }
}
