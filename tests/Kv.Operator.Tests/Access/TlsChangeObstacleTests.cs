using System.Text;
using k8s.Models;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Api;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Access;

/// <summary>A change of TLS meets cert-manager, KvUsers and rollout windows.</summary>
[Quick]
public sealed class TlsChangeObstacleTests : IDisposable
{
    private readonly Harness _world = new();
    private readonly IssuedCertificate _company;

    public TlsChangeObstacleTests() =>
        _company = IssuedCertificate.MakeAuthority("company", _world.Clock.GetUtcNow(), TimeSpan.FromDays(200));

    private KvClusterStatus Status => _world.Cluster!.Status;

    [Fact]
    public async Task Leaving_cert_manager_deletes_its_Certificates_and_takes_over_their_Secrets()
    {
        SetIssuer(CertificateIssuer.CertManager);
        await UntilAsync(() => Status.Phase == "Running");

        SetIssuer(CertificateIssuer.Operator);
        await UntilAsync(() => Status.Tls!.Client!.IssuerStep == "Trusting");
        await UntilAsync(() => Status.Phase == "Running");

        Assert.Empty(_world.Api.All<V1Certificate>());
        string authority = TextOf("demo-ca", "tls.crt").Trim();
        Assert.All(
            ["demo-client-tls", "demo-user-tls", "demo-user-app-tls"],
            name => Assert.Equal(authority, TextOf(name, "ca.crt").Trim()));
        Assert.DoesNotContain(_world.Reasons, each => each.Reason is "ForeignObject" or "OldAuthorityDropped");
    }

    [Fact]
    public async Task A_change_of_issuer_waits_while_KvUsers_need_the_operators_CA()
    {
        SetIssuer(CertificateIssuer.Operator);
        await _world.SettleAsync();
        _world.Change(cluster => cluster.Status.Auth = new KvAuthStatus { Users = 1 });

        SetIssuer(CertificateIssuer.CertManager);
        await _world.RunAsync(minutes: 2);
        Assert.Null(Status.Tls!.Client!.IssuerStep);
        Assert.Contains(("Degraded", "True", "TlsChangeRefused"), _world.Reasons);

        _world.Change(cluster => cluster.Status.Auth!.Users = 0);
        await UntilAsync(() => Status.Tls!.Client!.IssuerStep == "Trusting");
    }

    [Fact]
    public async Task A_cluster_stays_ready_while_a_change_waits_for_its_window()
    {
        await _world.SettleAsync();
        _world.Change(cluster =>
        {
            cluster.Spec.RolloutWindows = [new RolloutWindow { Schedule = "0 3 * * *", Duration = "2h" }];
            cluster.Spec.Tls = new TlsSpec { Peer = new() };
        });

        await _world.RunAsync(minutes: 1);
        Assert.Equal("True", Status.Conditions!.Single(each => each.Type == "Ready").Status);
        Assert.Contains("rollout window", Status.Message, StringComparison.Ordinal);

        _world.Clock.Advance(TimeSpan.FromHours(3));
        await _world.SettleAsync();
        Assert.Equal("Tls", Status.Tls!.Peer!.Mode);
    }

    public void Dispose() => _world.Dispose();

    private void SetIssuer(CertificateIssuer issuer) => _world.Change(cluster => cluster.Spec.Tls = new TlsSpec
    {
        Client = new()
        {
            Issuer = issuer,
            IssuerRef = issuer == CertificateIssuer.CertManager ? new() { Name = "company" } : null,
            RequireClientCertificate = true,
            Users = ["app"],
        },
    });

    private string TextOf(string secret, string key) =>
        Encoding.UTF8.GetString(_world.Api.All<V1Secret>().Single(each => each.Name() == secret).Data![key]);

    /// <summary>Steps the operator, and a cert-manager that issues the missing Secrets.</summary>
    private Task UntilAsync(Func<bool> isSo) => _world.StepUntilAsync(() =>
    {
        string[] present = [.. _world.Api.All<V1Secret>().Select(each => each.Name())];
        foreach (V1Certificate asked in _world.Api.All<V1Certificate>().ExceptBy(present, each => each.Name()))
        {
            IssuedCertificate leaf =
                _company.Issue(asked.Spec.CommonName, [], _world.Clock.GetUtcNow(), TimeSpan.FromDays(90), [1]);
            var secret = new V1Secret
            {
                Metadata = new() { Name = asked.Name(), NamespaceProperty = "default" },
                Data = new Dictionary<string, byte[]>
                {
                    ["ca.crt"] = Encoding.UTF8.GetBytes(_company.Certificate),
                    ["tls.crt"] = Encoding.UTF8.GetBytes(leaf.Certificate),
                    ["tls.key"] = Encoding.UTF8.GetBytes(leaf.Key),
                },
            };
            secret.SetAnnotation(CertManagerIssuer.IssuerName, "company");
            _world.Api.Add(secret);
        }

        return isSo();
    });
}
