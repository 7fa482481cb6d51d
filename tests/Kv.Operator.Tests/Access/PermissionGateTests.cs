using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Access;

/// <summary>A KvUser never gets more than it asks for.</summary>
[Quick]
public sealed class PermissionGateTests : IDisposable
{
    private readonly UserWorld _users = new(isAuthEnabled: null);

    private Harness World => _users.World;

    public void Dispose() => _users.Dispose();

    [Theory]
    [InlineData("/shop/", KeyAccess.ReadWrite)]
    [InlineData("", KeyAccess.Read)]
    [InlineData("", KeyAccess.Write)]
    public async Task A_limited_user_gets_no_credentials_until_authentication_is_on(string prefix, KeyAccess access)
    {
        _users.ChangeUser(user => user.Spec.Permissions = [new() { Prefix = prefix, Access = access }]);
        await _users.StartAsync();
        Assert.Equal("NotEnforced", _users.Status.Phase);
        Assert.Contains("Set spec.auth.enabled", _users.Status.Message, Ordinal);
        Assert.Null(_users.SecretOf("shop"));

        World.CallFaultInjector.Strike = call => call.What == "AuthEnable" ? CallFault.LostBefore : CallFault.None;
        World.Change(cluster => cluster.Spec.Auth!.Enabled = true);
        await World.RunAsync(minutes: 1);
        Assert.Equal("Pending", _users.Status.Phase);
        Assert.Null(_users.SecretOf("shop"));

        World.CallFaultInjector.Strike = _ => CallFault.None;
        await World.SettleAsync();
        Assert.Equal("Ready", _users.Status.Phase);
    }

    [Fact]
    public async Task A_user_of_all_keys_works_without_authentication_until_it_asks_for_less()
    {
        _users.ChangeUser(user => user.Spec.Permissions =
            [new() { Prefix = "", Access = KeyAccess.Read }, new() { Prefix = "", Access = KeyAccess.Write }]);
        await _users.StartAsync();
        Assert.Equal("Ready", _users.Status.Phase);
        string certificate = _users.Certificate;

        _users.ChangeUser(user => user.Spec.Permissions!.RemoveAt(1));
        await World.RunAsync(minutes: 1);

        Assert.Equal("NotEnforced", _users.Status.Phase);
        Assert.Null(_users.SecretOf("shop"));
        Assert.True(_users.IsRevoked(certificate));
    }

    [Fact]
    public async Task A_Secret_of_an_earlier_operator_stays_and_is_renewed()
    {
        _users.ChangeUser(user => user.Spec.Permissions = UserWorld.AllKeys);
        await _users.StartAsync();
        string certificate = _users.Certificate;
        _users.ChangeUser(user => user.Spec.Permissions = null);
        _users.Api.Remove<V1Secret>(UserWorld.Register);

        World.RestartOperator();
        await World.RunAsync(minutes: 2);
        Assert.Equal(("NotEnforced", certificate), (_users.Status.Phase, _users.Certificate));
        Assert.Contains("can read and write all keys. Set spec.auth.enabled", _users.Status.Message, Ordinal);

        World.Clock.Advance(TimeSpan.FromDays(61));
        await World.RunAsync(minutes: 4);
        Assert.NotEqual(certificate, _users.Certificate);
        Assert.False(_users.IsRevoked(certificate) || _users.IsRevoked(_users.Certificate));
    }

    [Fact]
    public async Task A_limited_user_with_a_password_gets_no_certificate_when_the_cluster_begins_to_require_them()
    {
        World.Change(cluster => cluster.Spec.Tls!.Client!.RequireClientCertificate = false);
        World.Change(cluster => cluster.Spec.Auth!.Enabled = true);
        await _users.StartAsync();
        World.Change(cluster => cluster.Spec.Auth!.Enabled = false);
        await World.RunAsync(minutes: 1);

        World.Change(cluster => cluster.Spec.Tls!.Client!.RequireClientCertificate = true);
        await World.RunAsync(minutes: 3);
        Assert.Equal(("NotEnforced", ""), (_users.Status.Phase, _users.Certificate));

        World.Change(cluster => cluster.Spec.Auth!.Enabled = true);
        await World.RunAsync(minutes: 2);
        Assert.Equal("Ready", _users.Status.Phase);
        Assert.NotEmpty(_users.Certificate);
    }

    [Fact]
    public async Task Authentication_stays_on_while_a_limited_user_has_a_certificate()
    {
        World.Change(cluster => cluster.Spec.Auth!.Enabled = true);
        await _users.StartAsync();

        World.Change(cluster => cluster.Spec.Auth!.Enabled = false);
        await World.RunAsync(minutes: 1);
        Assert.Equal((true, "Ready"), (World.Members.NeedsLogin, _users.Status.Phase));
        Assert.Contains("ask for all keys: shop", World.Cluster!.Status.Message, Ordinal);

        _users.ChangeUser(user => user.Spec.Permissions = UserWorld.AllKeys);
        await World.RunAsync(minutes: 1);
        Assert.Equal((false, "Ready"), (World.Members.NeedsLogin, _users.Status.Phase));
    }
}
