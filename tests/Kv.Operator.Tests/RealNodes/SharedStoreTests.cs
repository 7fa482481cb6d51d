using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>A real kube-apiserver and a real Patroni share a cluster, as docs/applications.md describes. Their pods
/// get the programs from this machine, and the address and credentials only from their Secrets.</summary>
[OutsideGate("UserScenarios checks the logins that these programs use.")]
public sealed class SharedStoreTests : RealNodeTest
{
    private const string Page = "docs/applications.md";

    private const string Patroni = """
        cat > /tmp/patroni.yaml <<EOF
        scope: db
        name: db-0
        restapi: { listen: "127.0.0.1:8008", connect_address: "$POD_IP:8008" }
        bootstrap: { dcs: { ttl: 60, loop_wait: 2, retry_timeout: 25 }, initdb: [no-sync] }
        postgresql:
          listen: "127.0.0.1:5432"
          connect_address: "$POD_IP:5432"
          data_dir: /tmp/data
          pgpass: /tmp/pgpass
          bin_dir: $(ls -d /usr/lib/postgresql/*/bin | tail -1)
          parameters: { unix_socket_directories: /tmp, shared_buffers: 8MB }
          authentication: { superuser: { username: postgres }, replication: { username: replicator, password: none } }
        EOF
        PYTHONPATH=/programs/usr/lib/python3/dist-packages exec python3 -m patroni /tmp/patroni.yaml
        """;

    private const string ApiServer = """
        openssl genrsa -out /tmp/key 2048
        echo 'admin,admin,0,system:masters' > /tmp/tokens
        exec /programs/kube-apiserver --bind-address=127.0.0.1 --advertise-address=$POD_IP --cert-dir=/tmp \
          --token-auth-file=/tmp/tokens --endpoint-reconciler-type=none --service-cluster-ip-range=10.200.0.0/24 \
          --service-account-issuer=own --service-account-key-file=/tmp/key --service-account-signing-key-file=/tmp/key
        """;

    [RealFact]
    public async Task An_API_server_and_Patroni_work_through_a_renewal_and_a_rolling_restart()
    {
        await ApplyAsync(ManifestOf("planes"));
        await ApplyAsync(ManifestOf("patroni"));
        await using var cluster = new ScenarioCluster(Site, "planes");
        await cluster.UntilAsync("be ready", ScenarioCluster.IsReady);
        await UserClient.UntilAsync(Site, "plane-a");
        await UserClient.UntilAsync(Site, "patroni");
        string flags = DocPage.Blocks(Page, "text")[0].Replace('\n', ' ');
        await StartAsync("plane-a", $"{ApiServer} {flags}", ["get-kubernetes.sh"], ("ENDPOINTS", "endpoints"));
        await StartAsync(
            "patroni",
            "export PATRONI_ETCD3_PROTOCOL=https PATRONI_ETCD3_CACERT=/etc/store/ca.crt " +
            $"PATRONI_ETCD3_CERT=/etc/store/tls.crt PATRONI_ETCD3_KEY=/etc/store/tls.key\n{Patroni}",
            ["get-package.sh", "patroni", "sid"],
            ("PATRONI_ETCD3_HOSTS", "hosts"),
            ("PATRONI_ETCD3_USERNAME", "username"),
            ("PATRONI_ETCD3_PASSWORD", "password"));
        await BothMustWriteAsync("before");

        cluster.Trust = await EtcdTrust.ReadAsync(Site, "planes-user-tls");
        UserClient plane = await UserClient.OfAsync(cluster, "plane-a");
        UserClient patroni = await UserClient.OfAsync(cluster, "patroni");
        Assert.True(await plane.CanReadAsync("/plane-a/namespaces/default"));
        Assert.True(await patroni.CanReadAsync("/service/db"));
        Assert.False(await plane.CanReadAsync("/service/db/leader"));
        Assert.False(await patroni.CanReadAsync("/plane-a/namespaces/default"));

        await KubectlAsync("annotate", "kvu", "plane-a", "patroni", $"{Names.RenewCertificate}=1");
        foreach ((string pod, UserClient old) in new[] { ("plane-a", plane), ("patroni", patroni) })
        {
            await UntilAsync($"{pod} to have a new certificate", async () =>
                await KubectlAsync("exec", pod, "--", "cat", "/etc/store/tls.crt") != old.Text("tls.crt"));
        }

        string[] members = [.. cluster.Pods.Select(pod => pod.Uid())];
        await cluster.ChangeAsync("""{"podMetadata":{"annotations":{"restarted":"yes"}}}""");
        await cluster.UntilAsync("be ready", ScenarioCluster.IsReady, 2 * ScenarioCluster.WaitTimeout);

        Assert.DoesNotContain(cluster.Pods, pod => members.Contains(pod.Uid()));
        await BothMustWriteAsync("after");
        Assert.DoesNotContain("demot", await KubectlAsync("logs", "patroni"), StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Returns the page's manifest that defines the object with this name.</summary>
    private static string ManifestOf(string name) => DocPage.Blocks(Page, "yaml")
        .Single(block => block.Contains($"metadata: {{ name: {name} }}", StringComparison.Ordinal));

    private async Task BothMustWriteAsync(string word)
    {
        const string Api = "https://127.0.0.1:6443/api/v1/namespaces/default/configmaps";
        string[] admin = ["-k", "-H", "Authorization: Bearer admin", "-H", "Content-Type: application/json"];
        await UntilAsync("the API server to store an object", async () =>
        {
            await CurlAsync("plane-a", [.. admin, Api, "-d", $$$"""{"metadata":{"name":"{{{word}}}"}}"""]);
            return await CurlAsync("plane-a", [.. admin, $"{Api}/{word}"]);
        });
        await UntilAsync("Patroni to lead and to store a setting", async () =>
            await CurlAsync("patroni", "http://127.0.0.1:8008/primary") &&
            await CurlAsync("patroni", "-XPATCH", "http://127.0.0.1:8008/config", "-d", $$"""{"{{word}}":1}"""));
    }

    private async Task<bool> CurlAsync(string pod, params string[] arguments) =>
        (await Site.Kubectl.TryAsync(["exec", "-n", Site.Space, pod, "--", "curl", "-fm20", .. arguments])).Item1 == 0;

    private async Task StartAsync(
        string name, string script, string[] tool, params (string Name, string Key)[] variables)
    {
        string programs = await Tool.RunAsync(
            new("bash", [Path.Combine(ChartFiles.Root, "tests", "tools", tool[0]), .. tool[1..]]),
            ScenarioCluster.WaitTimeout);
        string fromSecret = string.Concat(variables.Select(each =>
            $", {{ name: {each.Name}, valueFrom: {{ secretKeyRef: {{ name: {name}, key: {each.Key} }} }} }}"));
        await ApplyAsync($$"""
            apiVersion: v1
            kind: Pod
            metadata: { name: {{name}} }
            spec:
              restartPolicy: Never
              terminationGracePeriodSeconds: 1
              securityContext: { runAsUser: 65534 }
              volumes:
                - { name: store, secret: { secretName: {{name}} } }
                - { name: usr, hostPath: { path: /usr } }
                - { name: programs, hostPath: { path: {{programs.Trim()}} } }
              containers:
                - name: main
                  image: localhost/pause:1
                  command: [bash, -ec, {{System.Text.Json.JsonSerializer.Serialize(script)}}]
                  env: [{ name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }{{fromSecret}}]
                  volumeMounts:
                    - { name: store, mountPath: /etc/store }
                    - { name: usr, mountPath: /usr, readOnly: true }
                    - { name: programs, mountPath: /programs, readOnly: true }
            """);
    }
}
