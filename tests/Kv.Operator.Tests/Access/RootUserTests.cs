using k8s.Models;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Testing;

namespace Kv.Operator.Tests.Access;

/// <summary>Root has the password in its Secret.</summary>
[Quick]
public sealed class RootUserTests : IDisposable
{
    private const string Login = "demo-root-login";

    private readonly UserWorld _users = new();

    private string Password => _users.World.Auth!.PasswordOf("root");

    public void Dispose() => _users.Dispose();

    [Fact]
    public async Task A_changed_or_deleted_Secret_ends_the_old_password()
    {
        await _users.StartAsync();

        await ChangeSecretAsync("changed"u8.ToArray());
        Assert.Equal("changed", Password);

        _users.Api.Remove<V1Secret>(Login);
        await _users.World.RunAsync(minutes: 1);
        Assert.True(GeneratedLogins.IsGenerated(Password));
        Assert.Equal(_users.SecretOf(Login).Text("password"), Password);
    }

    [Fact]
    public async Task A_password_from_elsewhere_is_replaced_by_the_Secrets()
    {
        await _users.StartAsync();

        _users.World.Auth!.SetPassword("root", "from the backup");
        await _users.World.RunAsync(minutes: 1);

        Assert.Equal(_users.SecretOf(Login).Text("password"), Password);
    }

    [Fact]
    public async Task A_password_that_was_set_by_hand_under_an_earlier_operator_stays_until_the_Secret_changes()
    {
        await _users.StartAsync();
        _users.World.Auth!.SetPassword("root", "by hand");
        _users.World.Change(cluster => cluster.Status.Auth!.RootLogin = null);
        _users.Api.Change<V1Secret>(Login, secret => secret.SetAnnotation(Names.RootLogin, null));

        for (int start = 0; start < 2; start++)
        {
            _users.World.RestartOperator();
            await _users.World.RunAsync(minutes: 1);
            Assert.Equal("by hand", Password);
        }

        await ChangeSecretAsync("changed"u8.ToArray());
        Assert.Equal("changed", Password);
    }

    [Fact]
    public async Task The_Secret_still_decides_after_the_status_was_lost()
    {
        await _users.StartAsync();
        _users.World.Change(cluster => cluster.Status = new KvClusterStatus());
        _users.World.RestartOperator();

        await ChangeSecretAsync("changed"u8.ToArray());
        Assert.Equal("changed", Password);

        _users.World.Auth!.SetPassword("root", "from the backup");
        await _users.World.RunAsync(minutes: 1);
        Assert.Equal("changed", Password);
    }

    [Fact]
    public async Task An_empty_password_is_reported_and_not_applied()
    {
        await _users.StartAsync();
        string old = Password;

        await ChangeSecretAsync([]);

        Assert.Equal(old, Password);
        Assert.Equal($"The Secret {Login} has an empty password.", _users.World.Cluster!.Status.Auth!.Message);
    }

    private Task ChangeSecretAsync(byte[] password)
    {
        _users.Api.Change<V1Secret>(Login, secret => secret.Data["password"] = password);
        return _users.World.RunAsync(minutes: 1);
    }
}
