using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>A user enables authentication without giving the operator credentials, then follows the advice in the
/// status.</summary>
public sealed class AuthScenarios(ScenarioFixture site) : IClassFixture<ScenarioFixture>
{
    private const string Password = "secret";

    private static readonly ByteString Key = ByteString.CopyFromUtf8("kept");

    [Fact]
    [OutsideGate("UserScenarios and StoredByReleaseTests run the operator with authentication.")]
    public async Task With_a_password_the_operator_scales_takes_a_snapshot_and_recovers_from_a_survivor()
    {
        site.Operator.Start();
        await using ScenarioCluster cluster = await ScenarioCluster.CreateAsync(
            site, "login", spec => spec.Replicas = 1);
        await UntilReadyAsync(cluster);
        await EnableAsync(cluster);
        await UntilDeniedAsync(cluster, "spec.auth.secretName");

        string secret = await NameSecretAsync(cluster, "wrong");
        await UntilDeniedAsync(cluster, $"Check the password in the Secret {secret}");
        await NameSecretAsync(cluster, Password + "\n");
        await cluster.ChangeAsync("""{"replicas":2}""");
        await UntilReadyAsync(cluster);
        await AddRootUserAsync(cluster, "backup", await AsRootAsync(cluster));
        string ofJobs = await NameSecretAsync(cluster, Password, "backup", "snapshotSecretName");
        await MustTakeSnapshotAsync(cluster);
        Assert.Contains(
            ofJobs, await site.Kubectl.RunAsync("get", "jobs", "-n", site.Space, "-oyaml"), StringComparison.Ordinal);

        await site.Operator.KillAsync();
        await site.Client.DeleteAsync<V1PersistentVolumeClaim>($"data-{cluster.Name}-0", site.Space);
        await site.Client.DeleteAsync<V1Pod>($"{cluster.Name}-0", site.Space);
        await cluster.UntilPodsAsync("lose a member", pods => pods.Count == 1);
        site.Operator.Start();
        await cluster.RestoreAsync(new RestoreOrigin { Survivor = new() { Member = $"{cluster.Name}-1" } });
        await cluster.UntilAsync(
            "recover", current => current.Status.LastRecovery is not null, 2 * ScenarioCluster.WaitTimeout);
        await UntilReadyAsync(cluster);

        RangeResponse kept = await new KV.KVClient(Invoker(cluster)).RangeAsync(
            new RangeRequest { Key = Key }, await AsRootAsync(cluster));
        Assert.Equal(1, kept.Count);
    }

    [Fact]
    [Kubernetes(KubernetesAttribute.Real)]
    [OutsideGate("UserScenarios and StoredByReleaseTests run the operator with authentication.")]
    public async Task With_client_certificates_the_status_names_the_user_to_add()
    {
        site.Operator.Start();
        await using ScenarioCluster cluster = await ScenarioCluster.CreateAsync(site, "named", spec =>
        {
            spec.Replicas = 1;
            spec.Tls = new TlsSpec { Client = new ClientTlsSpec { RequireClientCertificate = true } };
        });
        await UntilReadyAsync(cluster);
        cluster.Trust = await EtcdTrust.ReadAsync(site, $"{cluster.Name}-user-tls");
        await EnableAsync(cluster);

        string user = $"{cluster.Name} member";
        await UntilDeniedAsync(cluster, $"etcdctl user grant-role '{user}' root");
        await AddRootUserAsync(cluster, user, await AsRootAsync(cluster));
        await cluster.ChangeAsync("""{"replicas":2}""");

        Assert.Equal(2, (await UntilReadyAsync(cluster)).Status.ReadyReplicas);
        await AddRootUserAsync(cluster, $"{cluster.Name} user", await AsRootAsync(cluster));
        await MustTakeSnapshotAsync(cluster);

        await MustSeparateIdentitiesAsync(cluster);
    }

    [Fact]
    [Kubernetes(KubernetesAttribute.Real)]
    [OutsideGate("UserScenarios and StoredByReleaseTests run the operator with authentication.")]
    public async Task With_TLS_alone_the_operator_and_the_Jobs_have_generated_passwords()
    {
        site.Operator.Start();
        await using ScenarioCluster cluster = await ScenarioCluster.CreateAsync(site, "generated", spec =>
        {
            spec.Replicas = 1;
            spec.Tls = new TlsSpec { Client = new ClientTlsSpec(), Peer = new PeerTlsSpec() };
        });
        Assert.True(ScenarioCluster.IsTrue(await UntilReadyAsync(cluster), "Open"));
        cluster.Trust = await EtcdTrust.ReadAsync(site, $"{cluster.Name}-user-tls") with { Certificate = "", Key = "" };
        await EnableAsync(cluster);

        await UntilDeniedAsync(cluster, $"the Secret {cluster.Name}-operator-login");
        foreach (string holder in new[] { "operator", "snapshot" })
        {
            V1Secret? login = await site.Client.GetAsync<V1Secret>($"{cluster.Name}-{holder}-login", site.Space);
            string Text(string key) => Encoding.UTF8.GetString(login!.Data![key]);
            await AddRootUserAsync(cluster, Text("username"), await AsRootAsync(cluster), Text("password"));
        }

        await cluster.ChangeAsync("""{"replicas":2}""");
        Assert.False(ScenarioCluster.IsTrue(await UntilReadyAsync(cluster), "Open"));
        await MustTakeSnapshotAsync(cluster);
    }

    [Fact]
    [OutsideGate("The gate adopts one real etcd, and AdoptionTests simulates the other cases.")]
    public async Task An_etcd_with_authentication_is_adopted_once_the_spec_names_a_root_user()
    {
        Assert.SkipWhen(ScenarioFixture.IsForeign, "There is no image of etcd that this Kubernetes is sure to have.");
        site.Operator.Start();
        await using EtcdPods etcds = await EtcdPods.StartAsync(site, count: 3);
        await using ScenarioCluster cluster = await ScenarioCluster.CreateAsync(site, "heir", spec =>
        {
            (spec.Replicas, spec.Paused) = (1, true);
            spec.Bootstrap = new BootstrapSpec
            {
                FromEtcd = new EtcdSource
                {
                    Endpoints = [.. etcds.Serving().Select(each => each.Address.ToString().TrimEnd('/'))],
                    Finalize = true,
                },
            };
        });
        cluster.Others = etcds.Serving;
        await EnableAsync(cluster);

        await cluster.ChangeAsync("""{"paused":false}""");
        await cluster.UntilAsync("ask for credentials", current =>
            current.Status.Message?.Contains("spec.auth.secretName", StringComparison.Ordinal) == true);
        await NameSecretAsync(cluster, Password);
        await cluster.UntilAsync("be adopted", current => ScenarioCluster.IsTrue(current, "Adopted"));
        await UntilReadyAsync(cluster);

        RangeResponse kept = await new KV.KVClient(Invoker(cluster)).RangeAsync(
            new RangeRequest { Key = Key }, await AsRootAsync(cluster));
        Assert.Equal(1, kept.Count);
        await MustBeDeniedAsync(cluster, "user name is empty");
    }

    /// <summary>Takes the root role from the certificates that clients and members hold.</summary>
    private async Task MustSeparateIdentitiesAsync(ScenarioCluster cluster)
    {
        string[] pods = [.. cluster.Pods.Select(pod => pod.Uid()).Order()];
        await AddRootUserAsync(cluster, "op", await AsRootAsync(cluster));
        await AddRootUserAsync(cluster, "backup", await AsRootAsync(cluster));
        foreach (string user in new[] { $"{cluster.Name} member", $"{cluster.Name} user" })
        {
            await new Auth.AuthClient(Invoker(cluster)).UserRevokeRoleAsync(
                new AuthUserRevokeRoleRequest { Name = user, Role = "root" }, await AsRootAsync(cluster));
        }

        await cluster.ChangeAsync("""{"tls":{"client":{"operatorUser":"op","snapshotUser":"backup"}}}""");

        await UntilReadyAsync(cluster);
        await MustTakeSnapshotAsync(cluster);
        await MustBeDeniedAsync(cluster, "permission denied");
        Assert.Equal(pods, cluster.Pods.Select(pod => pod.Uid()).Order());
    }

    private static async Task MustBeDeniedAsync(ScenarioCluster cluster, string cause)
    {
        var denied = await Assert.ThrowsAsync<RpcException>(async () =>
            await new KV.KVClient(Invoker(cluster)).RangeAsync(new RangeRequest { Key = Key }));
        Assert.Contains(cause, denied.Status.Detail, StringComparison.Ordinal);
    }

    private static CallInvoker Invoker(ScenarioCluster cluster) =>
        cluster.Channels.For(cluster.Serving()[0]);

    private static async Task<V1KvCluster> UntilReadyAsync(ScenarioCluster cluster)
    {
        V1KvCluster ready = await cluster.UntilAsync("be ready", ScenarioCluster.IsReady);
        await cluster.UntilPodsAsync("serve", pods => pods.Count(ScenarioCluster.IsServing) == ready.Spec.Replicas);
        return ready;
    }

    private static async Task UntilDeniedAsync(ScenarioCluster cluster, string advice)
    {
        V1KvCluster denied = await cluster.UntilAsync(
            $"advise: {advice}", current => current.Status.Conditions!.Any(each =>
                each is { Type: "Degraded", Reason: "AccessDenied" } &&
                each.Message!.Contains(advice, StringComparison.Ordinal)));
        Assert.True(ScenarioCluster.IsTrue(denied, "Available"));
    }

    private static async Task EnableAsync(ScenarioCluster cluster)
    {
        await new KV.KVClient(Invoker(cluster)).PutAsync(new PutRequest { Key = Key });
        await AddRootUserAsync(cluster, "root", []);
        await new Auth.AuthClient(Invoker(cluster)).AuthEnableAsync(new AuthEnableRequest());
    }

    private static async Task AddRootUserAsync(
        ScenarioCluster cluster, string user, global::Grpc.Core.Metadata headers, string password = Password)
    {
        var auth = new Auth.AuthClient(Invoker(cluster));
        await auth.UserAddAsync(new AuthUserAddRequest { Name = user, Password = password }, headers);
        await auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = user, Role = "root" }, headers);
    }

    private static async Task<global::Grpc.Core.Metadata> AsRootAsync(ScenarioCluster cluster)
    {
        AuthenticateResponse login = await new Auth.AuthClient(Invoker(cluster)).AuthenticateAsync(
            new AuthenticateRequest { Name = "root", Password = Password });
        return new() { { "token", login.Token } };
    }

    private async Task<string> NameSecretAsync(
        ScenarioCluster cluster, string password, string user = "root", string field = "secretName")
    {
        string name = site.NextName("credentials");
        await site.Client.CreateAsync(new V1Secret
        {
            Metadata = new V1ObjectMeta { Name = name, NamespaceProperty = site.Space },
            Data = new Dictionary<string, byte[]>
            {
                ["username"] = Encoding.UTF8.GetBytes(user),
                ["password"] = Encoding.UTF8.GetBytes(password),
            },
        });
        await cluster.ChangeAsync($$$"""{"auth":{"{{{field}}}":"{{{name}}}"}}""");
        return name;
    }

    private async Task MustTakeSnapshotAsync(ScenarioCluster cluster)
    {
        string name = site.NextName("snapshot");
        var claim = new ClaimDestination { ClaimName = await site.NewClaimAsync("backups") };
        await site.Client.CreateAsync(new V1KvSnapshot
        {
            Metadata = new V1ObjectMeta { Name = name, NamespaceProperty = site.Space },
            Spec = new KvSnapshotSpec { Cluster = cluster.Name, Destination = { PersistentVolumeClaim = claim } },
        });
        V1KvSnapshot taken = await site.UntilOverAsync(name);
        Assert.True(SnapshotReport.IsGood(taken), taken.Status.Message);
    }
}
