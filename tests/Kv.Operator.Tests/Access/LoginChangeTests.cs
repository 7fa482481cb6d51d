using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Access;

/// <summary>A KvUser that changes from a password to a certificate loses its password.</summary>
[Quick]
public sealed class LoginChangeTests
{
    [Theory]
    [InlineData(CallFault.None)]
    [InlineData(CallFault.LostBefore)]
    [InlineData(CallFault.DiesBefore)]
    [InlineData(CallFault.DiesAfter)]
    public async Task The_old_password_is_revoked_even_if_the_first_attempt_fails(CallFault fault)
    {
        using var world = new Harness(tls: new TlsSpec { Client = new() { RequireClientCertificate = true } });
        world.Auth = new SimulatedAuth(world);
        world.Api.Change<V1KvUser>("shop", user => user.Spec.Login = UserLoginKind.Password);
        await world.SettleAsync();
        Assert.NotEmpty(world.Auth.PasswordOf("shop"));
        int attempts = 0;
        world.CallFaultInjector.Strike = call => call.What == "UserDelete" && ++attempts == 1 ? fault : CallFault.None;

        world.Api.Change<V1KvUser>("shop", user => user.Spec.Login = UserLoginKind.Certificate);
        await world.RunAsync(minutes: 2);

        Assert.Empty(world.Auth.PasswordOf("shop"));
        V1Secret secret = world.Api.All<V1Secret>().Single(each => each.Name() == "shop");
        Assert.Null(secret.GetAnnotation(Names.PasswordKey));
    }

    [Fact]
    public async Task The_old_password_is_revoked_although_the_Secret_is_gone()
    {
        using var users = new UserWorld();
        users.ChangeUser(user => user.Spec.Login = UserLoginKind.Password);
        await users.StartAsync();

        users.ChangeUser(user => user.Spec.Login = UserLoginKind.Certificate);
        users.Api.Remove<V1Secret>("shop");
        await users.World.RunAsync(minutes: 1);

        Assert.Empty(users.World.Auth!.PasswordOf("shop"));
    }

    [Fact]
    public async Task A_password_that_a_restore_has_brought_back_is_revoked()
    {
        using var users = new UserWorld();
        await users.StartAsync();

        users.World.Auth!.SetPassword("shop", "from the backup");
        users.ChangeUser(user => user.Status.ClusterId = "e1");
        await users.World.RunAsync(minutes: 1);

        Assert.NotEqual("from the backup", users.World.Auth.PasswordOf("shop"));
    }

    [Fact]
    public async Task The_next_user_of_a_name_does_not_inherit_the_password()
    {
        using var users = new UserWorld();
        users.ChangeUser(user => user.Spec.Login = UserLoginKind.Password);
        await users.StartAsync();
        string old = users.World.Auth!.PasswordOf("shop");

        users.Api.Remove<V1KvUser>("shop");
        users.AddUser();
        users.ChangeUser(user => user.Spec.Login = UserLoginKind.Password);
        await users.World.SettleAsync();

        Assert.NotEqual(old, users.World.Auth.PasswordOf("shop"));
    }
}
