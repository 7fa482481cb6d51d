using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.RealNodes;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Delivery;

/// <summary>Builds the real release on a <see cref="Laptop"/>, and installs it on real nodes.</summary>
[Collection(ClusterWideCollection.Name)]
[Kubernetes(KubernetesAttribute.Real)]
[OutsideGate("It compiles the node again. ReadmeTests installs the same images and charts.")]
public sealed class LaptopTests : IAsyncLifetime
{
    private const string LaptopAddress = "172.30.0.250";

    /// <summary>The engine cannot pull, so it builds on the bases of tests/tools/build-with-docker.sh.</summary>
    private const string Build =
        """
        release/build.sh --for-cluster --out "$HOME/release" --build-arg SDK_IMAGE=localhost/kv-sdk \
            --build-arg RUNTIME_IMAGE=localhost/kv-runtime --build-arg NUGET_AUDIT=false >&2
        cd "$HOME/release"
        """;

    /// <summary>The nodes pull from the gateway, so the registry runs in the network of this test.</summary>
    private const string StartRegistry =
        """
        docker-registry() { exec nsenter --net="$KV_DOCKER_CALLER_NETWORK" docker-registry "$@"; }
        start_registry
        """;

    /// <summary>The images of kind and minikube cannot be pulled here. Both hand the archive to the containerd of each
    /// node, and so does this stand-in.</summary>
    private const string ImitateMinikube =
        """
        kubectl label nodes --all --overwrite minikube.k8s.io/name=trial
        minikube() {
          local PATH=$FULL_PATH socket
          [ "$2" != ls ] || { cat "$HOME/loaded.json"; return; }
          [ "$1 $2 $4 $5" = "image load --profile trial" ] || return
          for socket in "$KV_CLUSTER_DIR"/nodes/*/containerd.sock; do
            ctr --address "$socket" --namespace k8s.io images import --all-platforms --digests "$3" >&2 || return
          done
          tar -xOf "$3" manifest.json |
              jq --compact-output 'map({ id: .Config[-64:], repoTags: .RepoTags })' > "$HOME/loaded.json"
        }
        export -f minikube
        """;

    private readonly Laptop _laptop = new();
    private MinioBucket? _store;

    [RealFact]
    public async Task Docker_alone_leads_to_a_production_cluster_with_a_verified_backup()
    {
        _store = await MinioBucket.StartAsync();
        _laptop.Variables["S3_ENDPOINT"] = _store.Endpoint;

        string output = await _laptop.RunAsync(
        [
            StartRegistry,
            Build,
            "./install.sh $REGISTRY --insecure",
            "tar -xzf kubectl-kv-*.tar.gz -C $HOME/bin kubectl-kv",
            .. DocCommand.All.Where(each => each.Document == ReleaseFolderTests.Page).Select(each => each.Text),
            "kubectl kv ctl demo -n prod put hello world",
            "kubectl kv ctl demo -n prod get hello",
            "kubectl get -n prod kvsnapshots -o 'jsonpath={.items[0].status.message}'",
            "kubectl get -n prod pod/demo-0 -o 'jsonpath= {.spec.containers[0].image}'",
        ]);

        Assert.Contains("Production  has every recommended setting", output, Ordinal);
        Assert.Contains("OK\nhello\nworld\n", output, Ordinal);
        Assert.EndsWith(
            $"is stored and verified. {RealCluster.Gateway}:5000/kvoperator/kv-node:{Releases.Current}",
            output,
            Ordinal);
        Assert.Contains(".db.zst.age</Key>", await _store.ListAsync(), Ordinal);
    }

    /// <summary>The nodes already have the images under their usual names, so this test uses the flat ones.</summary>
    [RealFact]
    public async Task Loaded_images_run_the_cluster_of_the_README_without_a_registry()
    {
        await File.WriteAllTextAsync(Path.Combine(_laptop.Home, "cluster.yaml"), ReadmeContentTests.Manifest);

        string output = await _laptop.RunAsync(
            Build,
            "refused ./install.sh --load",
            ImitateMinikube,
            "./install.sh --load --flat",
            "kubectl create namespace prod",
            "kubectl apply -n prod -f $HOME/cluster.yaml",
            "kubectl wait -n prod --for=condition=Ready kvc/demo --timeout=5m",
            "kubectl get -n prod pod/demo-0 -o 'jsonpath={.spec.containers[0].image}'");

        Assert.Contains("--load works only with kind and minikube", output, Ordinal);
        Assert.EndsWith($"condition met\nlocalhost/kv-node:{Releases.Current}", output, Ordinal);
    }

    public async ValueTask InitializeAsync()
    {
        string registry = $"{RealCluster.Gateway}:5000";
        Dictionary<string, string> variables = _laptop.Variables;
        variables["KUBECONFIG"] = RealCluster.Kubeconfig;
        variables["REGISTRY"] = registry;
        variables["KV_DOCKER_BRIDGE"] = "nodes";
        variables["KV_DOCKER_ADDRESS"] = $"{LaptopAddress}/24";
        variables["KV_DOCKER_SETTINGS"] = $$"""{ "insecure-registries": ["{{registry}}"] }""";
        variables["BUCKET"] = MinioBucket.Name;
        variables["AWS_ACCESS_KEY_ID"] = MinioBucket.Id;
        variables["AWS_SECRET_ACCESS_KEY"] = MinioBucket.Secret;
        await DockerEngine.BuildImagesAsync();
        await CleanUpAsync();
    }

    public async ValueTask DisposeAsync()
    {
        if (TestContext.Current.TestState?.Result == TestResult.Failed)
            await RealCluster.ReportAsync("prod");
        await CleanUpAsync(ReleaseFolderTests.RemoveCluster, "kubectl label nodes --all minikube.k8s.io/name-");
        if (_store is not null)
            await _store.DisposeAsync();
        _laptop.Dispose();
    }

    /// <summary>Runs the commands, and then removes the operator and its CRDs.</summary>
    private Task<string> CleanUpAsync(params string[] commands) => DocShell.RunAsync(
        commands.Concat([ReadmeTests.RemoveOperator, ReadmeTests.RemoveDefinitions]).Select(each => (each, each)),
        "",
        new Dictionary<string, string> { ["HOME"] = _laptop.Home, ["KUBECONFIG"] = RealCluster.Kubeconfig },
        TimeSpan.FromMinutes(10));
}
