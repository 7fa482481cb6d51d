using Kv.Operator.Api;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

[OutsideGate("AccessTests simulates a refused login, and UserScenarios loses a Secret.")]
public sealed class LoginSecretTests : RealNodeTest
{
    /// <summary>Less than the minute for which the operator keeps a login that works.</summary>
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(40);

    [RealFact]
    public async Task A_Secret_with_other_keys_is_explained_and_each_correction_is_noticed()
    {
        await using ScenarioCluster source = await CreateAsync(replicas: 1);
        await source.UntilReadyAsync();
        await source.UntilPodsAsync("serve", pods => pods.Any(ScenarioCluster.IsServing));
        foreach (string command in (string[])["user add root:secret", "user grant-role root root", "auth enable"])
            await KubectlAsync(["exec", $"{source.Name}-0", "--", "etcdctl", .. command.Split(' ')]);
        await WriteLoginAsync("user: root, pass: secret");
        await source.ChangeAsync("""{"auth":{"secretName":"login"}}""");

        // The second cluster logs in to the first as it would to an etcd. Its peer TLS rules out a real adoption.
        await using ScenarioCluster successor = await CreateAsync(replicas: 1, spec =>
        {
            spec.Auth = new AuthSpec { SecretName = "login" };
            spec.Tls = new TlsSpec { Peer = new() };
            spec.Bootstrap = new BootstrapSpec
            {
                FromEtcd = new EtcdSource { Endpoints = [$"http://{source.Pods[0].Status.PodIP}:2379"] },
            };
        });
        await UntilBothSayAsync("The Secret login must have the keys username and password, but has pass, user.");
        await WriteLoginAsync("username: root, password: wrong");
        await UntilBothSayAsync("Check the password in the Secret login");
        await WriteLoginAsync("username: root, password: secret");

        await Task.WhenAll(
            source.UntilAsync("be ready", ScenarioCluster.IsReady, Soon),
            successor.UntilAsync("log in", current => !Says(current, "denied"), Soon));

        Task UntilBothSayAsync(string text) => Task.WhenAll(
            new[] { source, successor }.Select(
                each => each.UntilAsync($"say: {text}", current => Says(current, text), Soon)));
    }

    private static bool Says(V1KvCluster cluster, string text) =>
        cluster.Status.Message?.Contains(text, StringComparison.Ordinal) == true;

    private Task WriteLoginAsync(string entries) => ApplyAsync($$"""
        apiVersion: v1
        kind: Secret
        metadata: { name: login }
        stringData: { {{entries}} }
        """);
}
