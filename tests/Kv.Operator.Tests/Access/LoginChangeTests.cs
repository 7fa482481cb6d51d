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
}
