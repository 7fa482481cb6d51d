using System.Diagnostics;
using System.Text.RegularExpressions;
using k8s.Models;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Containers that were written for etcd's image, with only the image changed.</summary>
public sealed class EtcdImageTests : RealNodeTest
{
    private const string Image = "localhost/kvoperator/kv-node:3.7.1";
    private const string Node = "node-1";

    /// <summary>A pod's <c>args</c> are a compose file's <c>command</c>: both replace the image's CMD.</summary>
    [RealFact]
    public async Task The_commands_and_the_health_check_of_compose_files_work()
    {
        (string Tag, string Arguments)[] containers =
        [
            ("", ""), ("", "etcd, --name=one"), ("", "/usr/local/bin/etcd, --name, one"),
            ("-etcd", ""), ("-etcd", "etcd, --data-dir=/etcd-data"),
        ];
        await ApplyAsync(string.Join("\n---\n", containers.Select((each, index) => $$"""
            apiVersion: v1
            kind: Pod
            metadata: { name: compose-{{index}} }
            spec:
              restartPolicy: Never
              containers:
                - name: etcd
                  image: {{Image}}{{each.Tag}}
                  args: [{{each.Arguments}}]
                  readinessProbe:
                    { exec: { command: [etcdctl, endpoint, health] }, periodSeconds: 3, timeoutSeconds: 9 }
            """)));

        for (int index = 0; index < containers.Length; index++)
            await UntilReadyAsync($"compose-{index}", Site.Space);
        Assert.Equal("member\n", await KubectlAsync("exec", "compose-3", "--", "ls", "/var/lib/etcd/default.etcd"));
    }

    [RealFact]
    public async Task The_static_pod_that_kubeadm_writes_serves()
    {
        string folder = Directory.CreateDirectory(Path.Combine(RealCluster.DiskOf(Node), Site.Space)).FullName;
        string file = Path.Combine(RealCluster.DiskOf(Node), "manifests", "etcd.yaml");
        await File.WriteAllTextAsync(
            file, Regex.Replace(await KubeadmAsync(folder), "image: .*", $"image: {Image}-etcd"));
        try
        {
            await UntilReadyAsync($"etcd-{Node}", "kube-system");
            string[] etcdctl =
            [
                "exec", "-n", "kube-system", $"etcd-{Node}", "--", "etcdctl", $"--cacert={folder}/etcd/ca.crt",
                $"--cert={folder}/etcd/server.crt", $"--key={folder}/etcd/server.key",
            ];

            Assert.Equal("OK\n", await Site.Kubectl.RunAsync([.. etcdctl, "put", "a", "1"]));
            Assert.Matches(
                $"started │ +{Node} ", await Site.Kubectl.RunAsync([.. etcdctl, "member", "list", "-wtable"]));
        }
        finally
        {
            File.Delete(file);
        }
    }

    private Task UntilReadyAsync(string name, string space) => UntilAsync($"the pod {name} to be ready", async () =>
        await Site.Client.GetAsync<V1Pod>(name, space) is { } pod && ScenarioCluster.IsPodReady(pod));

    /// <summary>Has kubeadm write etcd's certificates to a folder, and returns its manifest.</summary>
    private async Task<string> KubeadmAsync(string folder)
    {
        string address = await KubectlAsync("get", "node", Node, "-o", "jsonpath={.status.addresses[0].address}");
        await File.WriteAllTextAsync(Path.Combine(folder, "kubeadm.yaml"), $$"""
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: InitConfiguration
            localAPIEndpoint: { advertiseAddress: {{address}} }
            nodeRegistration: { name: {{Node}}, criSocket: "unix:///unused" }
            ---
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: ClusterConfiguration
            kubernetesVersion: v1.34.3
            certificatesDir: {{folder}}
            """);
        string script = $"""
            PATH=$(bash '{ChartFiles.Root}/tests/tools/get-kubernetes.sh'):$PATH
            for name in ca server peer; do kubeadm init phase certs etcd-$name --config kubeadm.yaml; done
            KUBEADM_INIT_DRYRUN_DIR=$PWD kubeadm init phase etcd local --config kubeadm.yaml --dry-run
            """;
        await Tool.RunAsync(
            new ProcessStartInfo("bash", ["-ec", script]) { WorkingDirectory = folder }, ScenarioCluster.WaitTimeout);
        return await File.ReadAllTextAsync(Path.Combine(folder, "etcd.yaml"));
    }
}
