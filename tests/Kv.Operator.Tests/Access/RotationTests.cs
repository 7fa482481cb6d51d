using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using k8s.Models;
using Kv.Client.Tls;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Access;

/// <summary>A CA rotation must cut no client off, unless a person asks for that.</summary>
[Quick]
public sealed class RotationTests : IDisposable
{
    private static readonly PortUser Client = new("10.1.2.3", HasTls: true, TimeSpan.Zero);

    private readonly Harness _world = new(replicas: 3, Tls);
    private int _rotations;

    private static TlsSpec Tls => new() { Client = new() { RequireClientCertificate = true }, Peer = new() };

    private string Step => _world.Cluster!.Status.AuthorityRotation ?? "";

    private IList<string>? Clients => _world.Cluster!.Status.Tls!.Clients;

    public void Dispose() => _world.Dispose();

    /// <summary>Sets the annotation that the status offers, and returns its value.</summary>
    internal static string EndWait(Harness world)
    {
        string value = world.Cluster!.Status.AuthorityRotationOverride!;
        world.Change(cluster => cluster.SetAnnotation(Names.RefuseClients, value));
        return value;
    }

    [Fact]
    public async Task A_client_that_read_the_CA_once_survives_a_limited_number_of_rotations()
    {
        await _world.SettleAsync();
        List<string> bundles = [Read("demo-user-tls", "ca.crt")];
        string firstClient = Read("demo-user-tls", "tls.crt");

        for (int count = 1; count <= AuthorityState.CrossSignedMax + 1; count++)
        {
            await RotateUntilAsync("step 2");
            Assert.True(IsTrusted(bundles[^1], Read("demo-client-tls", "tls.crt")));
            await _world.SettleAsync();
            bundles.Add(Read("demo-user-tls", "ca.crt"));

            string shown = Read("demo-client-tls", "tls.crt");
            Assert.All(
                bundles.TakeLast(AuthorityState.CrossSignedMax + 1), each => Assert.True(IsTrusted(each, shown)));
            Assert.Equal(count <= AuthorityState.CrossSignedMax, IsTrusted(bundles[0], shown));

            // The cross-signed CAs are public, and must not help an old certificate to get in.
            string links = string.Join('\n', PemBundle.Split(shown).Skip(1));
            Assert.False(IsTrusted(Read("demo-client-tls", "ca.crt"), $"{firstClient}\n{links}"));
        }
    }

    [Fact]
    public async Task The_cross_signed_CA_outlasts_renewals_until_the_old_CA_expires()
    {
        await _world.SettleAsync();
        string old = Read("demo-user-tls", "ca.crt");

        // The operator begins this rotation by itself.
        await PassAsync(AuthorityPlan.AuthorityLife * 0.7);
        await _world.SettleAsync();
        Assert.NotEqual(old, Read("demo-user-tls", "ca.crt"));
        await PassAsync(AuthorityPlan.AuthorityLife * 0.29);
        Assert.True(IsTrusted(old, Read("demo-client-tls", "tls.crt")));

        await PassAsync(AuthorityPlan.AuthorityLife * 0.011);
        Assert.Single(PemBundle.Split(Read("demo-client-tls", "tls.crt")));
    }

    [Fact]
    public async Task The_old_CA_is_trusted_until_its_last_client_has_been_absent_for_a_whole_period()
    {
        await _world.SettleAsync();
        string old = Read("demo-user-tls", "tls.crt");
        _world.Members.OldCertificateUsers.Add(Client);

        await RotateUntilAsync("step 2");
        Assert.Equal(TimeSpan.Zero, _world.Members.DrainAge); // The clients' files may still be the old ones.
        await _world.RunAsync(minutes: 10);
        Assert.InRange(_world.Members.DrainAge.TotalMinutes, 4, 6);
        _world.RestartOperator();
        await PassAsync(TimeSpan.FromDays(1));
        Assert.Equal(TimeSpan.FromHours(1), _world.Members.DrainAge);
        _world.Members.OldCertificateUsers[0] = Client with { Absence = TimeSpan.FromMinutes(4) };
        await _world.RunAsync(minutes: 2);

        Assert.Equal([Client.Name], Clients);
        Assert.True(IsTrusted(Read("demo-client-tls", "ca.crt"), old));
        Assert.DoesNotContain(_world.Events, line => line.Contains(Client.Name, Ordinal));
        _world.Members.OldCertificateUsers[0] = Client with { Absence = TimeSpan.FromMinutes(5) };
        await _world.SettleAsync();
        Assert.Null(Clients);
        Assert.False(IsTrusted(Read("demo-client-tls", "ca.crt"), old));
    }

    [Theory]
    [InlineData("has not listed its clients")]
    [InlineData("has not been running for that long")]
    [InlineData("until you upgrade it")]
    [InlineData("has the role root")]
    public async Task A_member_that_may_have_missed_clients_holds_the_rotation(string obstacle)
    {
        await _world.SettleAsync();
        await RotateUntilAsync("step 2");
        await _world.RunAsync(minutes: 4);

        if (obstacle.Contains("listed", Ordinal))
            _world.Kubelet.Problems["demo-2"] = PodProblem.NotStarting;
        else if (obstacle.Contains("root", Ordinal))
            _world.Members.HidesClients = true;
        else
            _world.Members.ClientsRecorded = obstacle.Contains("running", Ordinal) ? TimeSpan.FromMinutes(4) : null;
        if (_world.Kubelet.Problems.Count > 0)
            _world.Api.Remove<V1Pod>("demo-2");
        await _world.RunAsync(minutes: 3);

        Assert.Contains(obstacle, Step, Ordinal);
        _world.Kubelet.Problems.Clear();
        (_world.Members.HidesClients, _world.Members.ClientsRecorded) = (false, TimeSpan.FromMinutes(5));
        await _world.SettleAsync();
    }

    [Fact]
    public async Task The_annotation_forces_only_its_own_rotation_and_leaves_the_members_their_delay()
    {
        await _world.SettleAsync();
        _world.Members.OldCertificateUsers.Add(Client);
        await RotateUntilAsync("step 2");

        string first = EndWait(_world);
        await _world.RunAsync(minutes: 4);
        Assert.Contains("step 2", Step, Ordinal);
        await _world.RunAsync(minutes: 2);
        Assert.Equal("", Step);

        await RotateUntilAsync("step 2");
        await _world.RunAsync(minutes: 10);
        Assert.Equal([Client.Name], Clients);
        Assert.NotEqual(first, EndWait(_world));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_CA_that_may_not_sign_its_successor_is_kept_until_a_confirmation_or_its_end(bool isConfirmed)
    {
        await _world.SettleAsync();
        UseAuthorityOfEarlierRelease();
        await _world.RunAsync(minutes: 1);
        string old = Read("demo-user-tls", "ca.crt");
        _world.Members.OldCertificateUsers.Add(Client);

        await RotateUntilAsync("step 1");
        await PassAsync(TimeSpan.FromDays(365));
        Assert.Contains("its certificate forbids that", Step, Ordinal);
        Assert.True(IsTrusted(old, Read("demo-client-tls", "tls.crt")));
        if (isConfirmed)
            EndWait(_world);
        else
            _world.Clock.Advance(AuthorityPlan.AuthorityLife - TimeSpan.FromDays(365) - AuthorityPlan.LeafLife);
        await _world.RunAsync(minutes: 12);

        // The confirmation does not cut off the clients with old certificates.
        Assert.Equal([Client.Name], Clients);
        Assert.Single(PemBundle.Split(Read("demo-client-tls", "tls.crt")));
    }

    [Fact]
    public async Task After_the_loss_of_the_CA_the_members_keep_their_chain_until_their_certificate_must_be_renewed()
    {
        await _world.SettleAsync();
        string first = Read("demo-user-tls", "ca.crt");
        await RotateUntilAsync("step 2");
        await _world.SettleAsync();

        _world.Api.Remove<V1Secret>("demo-ca");
        await _world.StepUntilAsync(() => Step.Contains("its key is lost", Ordinal));
        await PassAsync(RotationWait.AfterLossMax - TimeSpan.FromHours(1));

        Assert.True(IsTrusted(first, Read("demo-client-tls", "tls.crt")));
        Assert.Contains(_world.Cluster!.Status.Conditions!, each => each.Reason == "OldAuthorityTrusted");
        await PassAsync(TimeSpan.FromHours(1));
        Assert.Contains("step 2", Step, Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_hibernated_cluster_waits_only_for_the_clients_that_it_knows(bool hasOldClient)
    {
        await _world.SettleAsync();
        if (hasOldClient)
            _world.Members.OldCertificateUsers.Add(Client);
        await RotateUntilAsync("step 2");

        _world.Change(cluster =>
        {
            cluster.SetAnnotation(Names.HibernateWithoutSnapshot, "true");
            cluster.Spec.Hibernated = true;
        });
        await _world.RunAsync(minutes: 10);

        Assert.Empty(_world.Api.All<V1Pod>());
        Assert.Equal(hasOldClient, Step.Contains("until they are awake", Ordinal));
        Assert.Equal(hasOldClient, Step.Length > 0);
        _world.Members.OldCertificateUsers.Clear();
        _world.Change(cluster => cluster.Spec.Hibernated = false);
        await _world.SettleAsync();
    }

    [Fact]
    public async Task A_standby_has_no_clients_to_wait_for()
    {
        using SitePair pair = await SitePair.StartAsync();
        Harness standby = pair.Standby;
        standby.Change(cluster => cluster.Spec.Tls = Tls);
        await pair.UntilAsync(() => standby.Api.All<V1Secret>().Any(each => each.Name() == "demo-ca"));

        standby.Change(cluster => cluster.SetAnnotation(Names.RotateAuthority, "1"));
        await standby.StepUntilAsync(() => standby.Cluster!.Status.AuthorityRotation?.Contains("step 2") == true);
        await standby.RunAsync(minutes: 6);

        Assert.Null(standby.Cluster!.Status.AuthorityRotation);
    }

    private Task RotateUntilAsync(string step)
    {
        _world.Change(cluster => cluster.SetAnnotation(Names.RotateAuthority, $"{++_rotations}"));
        return _world.StepUntilAsync(() => Step.Contains(step, Ordinal));
    }

    private Task PassAsync(TimeSpan time)
    {
        _world.Clock.Advance(time);
        return _world.RunAsync(minutes: 1);
    }

    private string Read(string secret, string key) =>
        _world.Api.All<V1Secret>().Single(each => each.Name() == secret).Text(key);

    /// <summary>Replaces the CA with one whose path length constraint is 0, as 10.6.0 made them.</summary>
    private void UseAuthorityOfEarlierRelease()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=default/demo 0", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, true, 0, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        DateTimeOffset now = _world.Clock.GetUtcNow();
        using X509Certificate2 made = request.CreateSelfSigned(now.AddHours(-1), now + AuthorityPlan.AuthorityLife);
        _world.Api.Change<V1Secret>("demo-ca", secret =>
        {
            secret.Data!["tls.crt"] = Encoding.UTF8.GetBytes(made.ExportCertificatePem());
            secret.Data["tls.key"] = Encoding.UTF8.GetBytes(key.ExportPkcs8PrivateKeyPem());
        });
        _world.RestartOperator();
    }

    /// <summary>Verifies a certificate file with .NET, and by Go's rules. Both must agree.</summary>
    private bool IsTrusted(string bundle, string file)
    {
        X509Certificate2Collection shown = [];
        shown.ImportFromPem(file);
        using var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.VerificationTime = _world.Clock.GetUtcNow().UtcDateTime;
        chain.ChainPolicy.CustomTrustStore.ImportFromPem(bundle);
        chain.ChainPolicy.ExtraStore.AddRange(shown);
        var options = new VerifyOptions(CertificateUse.Serving) { IgnoresDates = true };
        ChainVerdict ofGo = TrustAnchors.FromPem(bundle).Verify(new PresentedChain(shown, installed: []), options);
        Assert.Equal(ofGo.Fault is null, chain.Build(shown[0]));
        return ofGo.Fault is null;
    }
}
