using System.Security.Cryptography.X509Certificates;
using System.Text;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Access;

[Quick]
public sealed class AuthorityLossTests : IDisposable
{
    private static readonly string[] Leaves = ["demo-client-tls", "demo-peer-tls", "demo-user-tls"];

    private readonly Harness _world = new(replicas: 1, new TlsSpec { Client = new(), Peer = new() });

    private string? Reason =>
        _world.Cluster!.Status.Conditions!.SingleOrDefault(each => each.Type == "AuthorityLost")?.Reason;

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_lost_CA_is_reported_and_replaced_without_breaking_trust(bool isDuringRotation)
    {
        await _world.SettleAsync();
        Assert.Null(Reason);
        if (isDuringRotation)
        {
            _world.Change(cluster => cluster.SetAnnotation(Names.RotateAuthority, "1"));
            await _world.StepUntilAsync(() => _world.Cluster!.Status.AuthorityRotation?.Contains("step 2") == true);
        }

        (string Bundle, string Certificate) first = Read("demo-user-tls"), before = first;
        _world.Api.Remove<V1Secret>("demo-ca");
        _world.RestartOperator();
        await _world.StepUntilAsync(() => Reason == "OldAuthorityTrusted");
        RotationTests.EndWait(_world);
        DateTimeOffset noticed = _world.Clock.GetUtcNow();
        await _world.StepUntilAsync(() =>
        {
            (string Bundle, string Certificate) now = Read("demo-client-tls");
            Assert.True(now == before ||
                (IsTrusted(now.Bundle, before.Certificate) && IsTrusted(before.Bundle, now.Certificate)));
            before = now;
            return Reason == "OldAuthorityDropped";
        });

        Assert.InRange((_world.Clock.GetUtcNow() - noticed).TotalMinutes, 9.9, 12);
        Assert.False(IsTrusted(before.Bundle, first.Certificate));
        Assert.Equal(2, _world.Events.Count(line => line.Split(' ') is ["Warning", "AuthorityLost", ..]));
        _world.Clock.Advance(TimeSpan.FromDays(1));
        await _world.StepUntilAsync(() => Reason is null, stepsMax: 5);
    }

    [Theory]
    [InlineData(false, "OldAuthorityTrusted")]
    [InlineData(true, "OldAuthorityDropped")]
    public async Task If_all_Secrets_are_lost_only_a_running_operator_knows_the_old_CA(bool isRestarted, string reason)
    {
        await _world.SettleAsync();
        string old = Read("demo-user-tls").Certificate;

        foreach (string name in Leaves.Append("demo-ca"))
            _world.Api.Remove<V1Secret>(name);
        if (isRestarted)
            _world.RestartOperator();
        await _world.StepUntilAsync(() => Reason is not null);

        Assert.Equal(reason, Reason);
        Assert.All(Leaves.Select(Read), now =>
        {
            Assert.True(IsTrusted(now.Bundle, now.Certificate));
            Assert.Equal(!isRestarted, IsTrusted(now.Bundle, old));
        });
    }

    private (string Bundle, string Certificate) Read(string name)
    {
        IDictionary<string, byte[]> data = _world.Api.All<V1Secret>().Single(each => each.Name() == name).Data!;
        return (Encoding.UTF8.GetString(data["ca.crt"]), Encoding.UTF8.GetString(data["tls.crt"]));
    }

    private bool IsTrusted(string bundle, string certificate)
    {
        using var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.VerificationTime = _world.Clock.GetUtcNow().UtcDateTime;
        chain.ChainPolicy.CustomTrustStore.ImportFromPem(bundle);
        using var leaf = X509Certificate2.CreateFromPem(certificate);
        return chain.Build(leaf);
    }
}
