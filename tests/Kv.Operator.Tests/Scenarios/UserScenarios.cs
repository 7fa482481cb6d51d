using System.Diagnostics;
using Etcdserverpb;
using Google.Protobuf;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Tests.Programs;
using Kv.Testing;
using Metadata = Grpc.Core.Metadata;
using RpcException = Grpc.Core.RpcException;

namespace Kv.Operator.Tests.Scenarios;

/// <summary><c>spec.auth.enabled</c> and KvUsers, with the real operator and real members.</summary>
public sealed class UserScenarios(ScenarioFixture site, ITestOutputHelper output) : IClassFixture<ScenarioFixture>
{
    [Fact]
    public async Task A_user_gets_its_keys_and_no_more_until_it_is_deleted()
    {
        await using ScenarioCluster cluster = await CreateAsync("users");
        await ApplyUserAsync(cluster, "shop", """
            permissions:
                - { prefix: /shop/, access: ReadWrite }
                - { key: /a, rangeEnd: /n, access: Read }
            """);
        await UserClient.UntilAsync(site, "shop");
        UserClient shop = await UserClient.OfAsync(cluster, "shop");
        Assert.Equal($"http://{cluster.Name}.{site.Space}.svc:2379", shop.Text("endpoints"));
        Assert.True(await shop.CanWriteAsync("/shop/1") && await shop.CanReadAsync("/m"));
        Assert.False(await shop.CanWriteAsync("/m") || await shop.CanReadAsync("/n"));
        Assert.False(await shop.CanReadAsync("/shop0"));

        UserClient root = await UserClient.OfAsync(cluster, $"{cluster.Name}-root-login");
        var auth = new Auth.AuthClient(root.Invoker);
        await auth.UserGrantRoleAsync(new() { User = "shop", Role = "root" }, await root.LogInAsync());
        await auth.RoleDeleteAsync(new() { Role = "kvuser:shop" }, await root.LogInAsync());
        await auth.UserChangePasswordAsync(new() { Name = "shop", Password = "other" }, await root.LogInAsync());
        await site.UntilAsync(
            "the drift to be corrected",
            async () => await shop.CanWriteAsync("/shop/1") && !await shop.CanReadAsync("/n"));

        await ApplyUserAsync(
            cluster, "shop", "permissions: [{ prefix: /shop/, access: Read }]", "secret: { keys: { password: pw } }");
        await UserClient.UntilAsync(site, "shop");
        Assert.Equal(shop.Text("password"), (await UserClient.OfAsync(cluster, "shop")).Text("pw"));
        Assert.False(await shop.CanWriteAsync("/shop/1") || await shop.CanReadAsync("/m"));
        await site.Kubectl.RunAsync("annotate", "-n", site.Space, "kvu/shop", $"{Names.RenewPassword}=1");
        await site.UntilAsync("the old password to end", async () => !await shop.CanReadAsync("/shop/1"));
        shop = await UserClient.OfAsync(cluster, "shop", "password=pw");
        Assert.True(await shop.CanReadAsync("/shop/1"));

        await site.Operator.KillAsync();
        await site.Client.DeleteAsync<V1KvUser>("shop", site.Space);
        site.Operator.Start();
        await site.UntilAsync("the revocation", async () =>
            (await auth.RoleListAsync(new(), await root.LogInAsync())).Roles.Count == 0);
        Assert.False(await shop.CanReadAsync("/shop/1"));
        await site.UntilAsync(
            "the Secret to go", async () => await site.Client.GetAsync<V1Secret>("shop", site.Space) is null);
    }

    [Fact]
    public async Task Users_and_Secrets_of_others_are_left_alone()
    {
        await using ScenarioCluster cluster = await CreateAsync("others");
        UserClient root = await UserClient.OfAsync(cluster, $"{cluster.Name}-root-login");
        var auth = new Auth.AuthClient(root.Invoker);
        await auth.UserAddAsync(new() { Name = "theirs", Password = "kept" }, await root.LogInAsync());
        await site.Kubectl.RunAsync("create", "secret", "generic", "-n", site.Space, "taken", "--from-literal=a=b");
        await ApplyUserAsync(cluster, "first", "username: twin");
        await UserClient.UntilAsync(site, "first");
        (string Name, string Spec, string Phase)[] cases =
        [
            ("theirs", "", "UserExists"), ("root", "", "UserExists"), ("a-twin", "username: twin", "UserExists"),
            ("taken", "", "SecretExists"), ("no-tls", "login: Certificate", "InvalidSpec"),
            ("typo", "secret: { keys: { pasword: x } }", "InvalidSpec"),
            ("clash", "secret: { keys: { password: hosts } }", "InvalidSpec"),
            ("away", "secret: { namespaceName: default }", "NotAllowed"),
        ];
        foreach ((string name, string spec, string phase) in cases)
        {
            await ApplyUserAsync(cluster, name, spec);
            output.WriteLine((await UserClient.UntilAsync(site, name, phase)).Status.Message!);
        }

        await cluster.ChangeAsync("""{"auth":{"secretNamespaces":["default"]}}""");
        await site.UntilAsync("the namespace to be asked", async () =>
            (await site.Client.GetAsync<V1KvUser>("away", site.Space))!.Status.Message!.Contains(Names.SecretsFrom));
        await site.Kubectl.RunAsync("annotate", "namespace", "default", $"{Names.SecretsFrom}=other, {site.Space}");
        await cluster.ChangeAsync("""{"auth":{"secretNamespaces":["default","more"]}}""");
        await UserClient.UntilAsync(site, "away");
        Assert.Equal("away", (await site.Client.GetAsync<V1Secret>("away", "default")).Text("username"));

        await site.Kubectl.RunAsync(["delete", "kvu", "-n", site.Space, "first", .. cases.Select(each => each.Name)]);
        await site.UntilAsync("the revocation", async () =>
            (await auth.RoleListAsync(new(), await root.LogInAsync())).Roles.Count == 0);
        Assert.Equal(
            ["kv-operator", "kv-snapshot", "root", "theirs"],
            (await auth.UserListAsync(new(), await root.LogInAsync())).Users);
        await auth.AuthenticateAsync(new() { Name = "theirs", Password = "kept" });
        Assert.Equal("b", (await site.Client.GetAsync<V1Secret>("taken", site.Space)).Text("a"));
        Assert.Null(await site.Client.GetAsync<V1Secret>("away", "default"));
    }

    [Fact]
    public async Task The_operator_keeps_its_access_through_switching_a_lost_Secret_and_a_restore()
    {
        await using ScenarioCluster cluster = await CreateAsync("live", isEnabled: null);
        var anybody = new UserClient(cluster, new V1Secret());
        await new Auth.AuthClient(anybody.Invoker).UserAddAsync(
            new() { Name = "kv-operator", Options = new() { NoPassword = true } });
        foreach (bool isOn in (bool[])[true, false, true])
        {
            await cluster.ChangeAsync($$$"""{"auth":{"enabled":{{{(isOn ? "true" : "false")}}}}}""");
            await cluster.UntilAsync("be ready", ScenarioCluster.IsReady);
            Assert.Equal(!isOn, await anybody.CanWriteAsync("key"));
        }

        await site.Operator.KillAsync();
        await site.Client.DeleteAsync<V1Secret>($"{cluster.Name}-operator-login", site.Space);
        site.Operator.Start();
        await site.UntilAsync("a new login", async () =>
            await (await UserClient.OfAsync(cluster, $"{cluster.Name}-operator-login")).CanReadAsync("key"));

        await TakeSnapshotAsync(cluster);
        await using ScenarioCluster restored = await CreateAsync("restored", change: spec =>
            spec.Bootstrap = new BootstrapSpec { FromSnapshot = new() { Name = cluster.Name } });

        UserClient jobs = await UserClient.OfAsync(restored, $"{restored.Name}-snapshot-login");
        Assert.True(await (await UserClient.OfAsync(restored, $"{cluster.Name}-root-login")).CanReadAsync("key"));
        RangeResponse kept = await new KV.KVClient(jobs.Invoker).RangeAsync(
            new RangeRequest { Key = ByteString.CopyFromUtf8("key") }, await jobs.LogInAsync());
        Assert.Equal(1, kept.Count);
    }

    [Fact]
    public async Task A_restore_brings_back_neither_a_revoked_certificate_nor_an_old_token()
    {
        await site.Kubectl.RunAsync(
            "create", "secret", "generic", "-n", site.Space, "signing", $"--from-literal=key={new string('k', 64)}");
        await using ScenarioCluster cluster = await CreateAsync("revoked", change: spec =>
        {
            spec.Tls = new() { Client = new() { RequireClientCertificate = true } };
            spec.Auth!.Jwt = new() { SecretName = "signing", Key = "key", SignMethod = "HS256" };
        });
        const string AllKeys = "permissions: [{ prefix: '', access: ReadWrite }]";
        await ApplyUserAsync(cluster, "leaky", AllKeys);
        await ApplyUserAsync(cluster, "web", AllKeys, "login: Password");
        await UserClient.UntilAsync(site, "leaky");
        await UserClient.UntilAsync(site, "web");
        cluster.Trust = await EtcdTrust.ReadAsync(site, "web");
        UserClient leaked = await UserClient.OfAsync(cluster, "leaky");
        Assert.True(await leaked.CanWriteAsync("key"));
        await TakeSnapshotAsync(cluster);

        await site.Client.DeleteAsync<V1KvUser>("leaky", site.Space);
        await ApplyUserAsync(cluster, "leaky", AllKeys);
        await UserClient.UntilAsync(site, "leaky");
        await Assert.ThrowsAsync<RpcException>(() => ReadAsync(leaked, []));
        UserClient web = await UserClient.OfAsync(cluster, "web");
        Metadata token = await web.LogInAsync();
        ulong revision = await AuthRevisionAsync();

        await new KubectlPlugin(site.KubeconfigPath, site.Space)
            .RunAsync("restore", cluster.Name, $"--snapshot={cluster.Name}", "--yes");

        UserClient successor = await UserClient.OfAsync(cluster, "leaky");
        Assert.True(await successor.CanReadAsync("key"));
        await Assert.ThrowsAsync<RpcException>(() => ReadAsync(leaked, []));
        Assert.InRange(await AuthRevisionAsync(), revision + 1_000_000, ulong.MaxValue);
        var refusal = await Assert.ThrowsAsync<RpcException>(() => ReadAsync(web, token));
        Assert.Contains("invalid auth token", refusal.Status.Detail, StringComparison.Ordinal);

        async Task<ulong> AuthRevisionAsync() =>
            (await new Auth.AuthClient(web.Invoker).AuthStatusAsync(new(), await web.LogInAsync())).AuthRevision;

        static async Task ReadAsync(UserClient user, Metadata login) =>
            await new KV.KVClient(user.Invoker).RangeAsync(new() { Key = ByteString.CopyFromUtf8("key") }, login);
    }

    [Fact]
    [OutsideGate("It is a test of scale. The other tests of this class cover what happens to a user.")]
    public async Task A_thousand_users_settle_and_then_cause_no_writes()
    {
        const int Count = 1000;
        await using ScenarioCluster cluster = await CreateAsync("many");
        await site.Operator.KillAsync();
        await site.Kubectl.RunWithAsync(
            string.Join("\n---\n", Enumerable.Range(0, Count).Select(number =>
                Manifest(cluster, $"many-{number}", $"permissions: [{{ prefix: /{number}/, access: ReadWrite }}]"))),
            "create", "-n", site.Space, "-f", "-");
        long start = Stopwatch.GetTimestamp();
        site.Operator.Start();
        await cluster.UntilAsync(
            "have all users", current => current.Status.Auth?.Users == Count, 3 * ScenarioCluster.WaitTimeout);
        output.WriteLine($"{Count} users settled in {Stopwatch.GetElapsedTime(start).TotalSeconds:f0} s");

        IList<V1KvUser> all = await site.Client.ListAsync<V1KvUser>(site.Space);
        Assert.Equal(Count, all.Count(user => user.Spec.Cluster == cluster.Name && user.Status.Phase == "Ready"));
        UserClient last = await UserClient.OfAsync(cluster, "many-999");
        Assert.True(await last.CanWriteAsync("/999/a") && !await last.CanWriteAsync("/99/a"));
        var maintenance = new Maintenance.MaintenanceClient(last.Invoker);
        Metadata login = await last.LogInAsync();
        ulong index = (await maintenance.StatusAsync(new(), login)).RaftIndex;

        // Each refusal shows that the operator has made another pass.
        foreach (string reserved in (string[])["kv-operator", "kv-snapshot"])
        {
            await ApplyUserAsync(cluster, reserved);
            await UserClient.UntilAsync(site, reserved, "UserExists");
        }

        Assert.Equal(index, (await maintenance.StatusAsync(new(), login)).RaftIndex);
    }

    private static string Manifest(ScenarioCluster cluster, string name, params string[] spec) => $$"""
        apiVersion: kvoperator.io/v1
        kind: KvUser
        metadata: { name: {{name}} }
        spec:
          cluster: {{cluster.Name}}
          {{string.Join("\n  ", spec)}}
        """;

    private async Task TakeSnapshotAsync(ScenarioCluster cluster)
    {
        var claim = new ClaimDestination { ClaimName = await site.NewClaimAsync("backups") };
        await site.Client.CreateAsync(new V1KvSnapshot
        {
            Metadata = new V1ObjectMeta { Name = cluster.Name, NamespaceProperty = site.Space },
            Spec = new KvSnapshotSpec { Cluster = cluster.Name, Destination = { PersistentVolumeClaim = claim } },
        });
        V1KvSnapshot taken = await site.UntilOverAsync(cluster.Name);
        Assert.True(SnapshotReport.IsGood(taken), taken.Status.Message);
    }

    private Task<string> ApplyUserAsync(ScenarioCluster cluster, string name, params string[] spec) =>
        site.Kubectl.RunWithAsync(Manifest(cluster, name, spec), "apply", "-n", site.Space, "-f", "-");

    private async Task<ScenarioCluster> CreateAsync(
        string word, bool? isEnabled = true, Action<KvClusterSpec>? change = null)
    {
        site.Operator.Start();
        ScenarioCluster cluster = await ScenarioCluster.CreateAsync(site, word, spec =>
        {
            (spec.Replicas, spec.Auth) = (1, new AuthSpec { Enabled = isEnabled });
            change?.Invoke(spec);
        });
        await cluster.UntilAsync("be ready", ScenarioCluster.IsReady);
        await cluster.UntilPodsAsync("serve", pods => pods.Any(ScenarioCluster.IsServing));
        return cluster;
    }
}
