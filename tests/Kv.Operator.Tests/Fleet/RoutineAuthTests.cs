using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Fleet;

/// <summary>What the cluster's controller has read must not wait for another round of the users' controller.</summary>
[Quick]
public sealed class RoutineAuthTests : IDisposable
{
    private readonly Harness _world = new(tls: new TlsSpec { Client = new() });

    public void Dispose() => _world.Dispose();

    [Fact]
    public async Task The_end_of_a_rotation_removes_the_old_authority_from_the_users_Secrets()
    {
        await SettleAsync();
        string old = SecretOf("shop").Text("ca.crt").Trim();

        _world.Change(cluster => cluster.SetAnnotation(Names.RotateAuthority, "1"));
        RoutineWork.IsCurrent = true;
        await _world.RunAsync(minutes: 15);

        Assert.Null(_world.Cluster!.Status.AuthorityRotation);
        Assert.DoesNotContain(old, SecretOf("shop").Text("ca.crt"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_new_password_of_the_operator_reaches_the_store_once_it_is_read()
    {
        await SettleAsync();
        string name = LoginSecret.OfOperator(new ClusterLayout(_world.Cluster!, new OperatorDefaults()))!.Name;

        _world.Api.Change<V1Secret>(name, secret => secret.Data["password"] = "renewed"u8.ToArray());
        RoutineWork.IsCurrent = true;
        await _world.RunAsync(minutes: 2);

        Assert.Equal("renewed", _world.Auth!.PasswordOf(SecretOf(name).Text("username")));
    }

    private V1Secret SecretOf(string name) => _world.Api.All<V1Secret>().Single(each => each.Name() == name);

    private async Task SettleAsync()
    {
        // With so many clusters, no round ends during a test.
        _world.Auth = new SimulatedAuth(_world) { Defaults = new() { Pace = new FleetPace(() => 1_000_000) } };
        await _world.SettleAsync();
    }
}
