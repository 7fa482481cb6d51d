using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.RealNodes;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Delivery;

/// <summary>Uses a copy of the release folder as a person without the checkout would.</summary>
[Collection(ClusterWideCollection.Name)]
[Kubernetes(KubernetesAttribute.Real)]
[OutsideGate("Building the release takes minutes. ReadmeTests installs the same images and charts.")]
public sealed class ReleaseFolderTests(BuiltRelease release) : IClassFixture<BuiltRelease>, IAsyncLifetime
{
    internal const string Page = "docs/start/production.md";

    private const string StartRegistry = """
        printf 'version: 0.1\nstorage: { filesystem: { rootdirectory: %s } }\nhttp: { addr: "%s" }\n' \
            "$HOME/registry" "$REGISTRY" > "$HOME/registry.yaml"
        docker-registry serve "$HOME/registry.yaml" &> "$HOME/registry.log" &
        trap "kill $!" EXIT
        curl --silent --fail --noproxy '*' --retry 30 --retry-delay 1 --retry-connrefused "http://$REGISTRY/v2/"
        """;

    internal const string RemoveCluster = """
        kubectl patch -n prod kvc/demo --type merge -p '{"spec":{"deletionProtection":false}}' || true
        kubectl delete namespace prod --ignore-not-found --timeout=3m
        """;

    /// <summary>Runs the commands of the units, with their variables, as a user without rights and without .NET.
    /// </summary>
    private const string OnHost = """
        ip link set lo up
        mount -t tmpfs none "$(dirname "$(readlink -f "$(command -v dotnet)")")"
        mount -t tmpfs none /opt
        mount -t tmpfs none /var/lib
        mkdir /opt/kv
        tar -xzf kv-node-*-linux-*.tar.gz --strip-components=1 -C /opt/kv
        install -d -o 65534 -m 700 /var/lib/{m1,m2,m3,kv-archive,restored}
        cd /
        as_user() { setpriv --reuid 65534 --regid 65534 --clear-groups env -i "$@"; }
        start() { # UNIT SED-SCRIPT
          as_user sh -ac "$(sed "$2" /opt/kv/systemd/$1.env)
            exec $(sed -n 's/^ExecStart=//p' /opt/kv/systemd/$1.service)" >&2 &
        }
        retry() { for _ in $(seq 120); do "$@" && return; sleep 0.5; done; false; }
        """;

    private readonly TempDirectory _folder = new();
    private readonly TempDirectory _home = new();
    private MinioBucket? _store;

    [RealFact]
    public async Task The_folder_installs_a_production_cluster()
    {
        _store = await MinioBucket.StartAsync();
        const string Restricted = "kubectl label namespace prod pod-security.kubernetes.io/enforce=restricted";
        string output = await RunAsync(
        [
            StartRegistry,
            "sha256sum --check SHA256SUMS",
            "tar -xzf kubectl-kv-*-linux-*.tar.gz -C $HOME",
            "./install.sh $REGISTRY --insecure --set replicaCount=1",
            .. DocCommand.All.Where(each => each.Document == Page).Select(each =>
                each.Text == "kubectl create namespace prod" ? $"{each.Text}\n{Restricted}" : each.Text),
            "kubectl kv ctl demo -n prod put /config/a kept",
            $"kubectl kv ctl demo -n prod put {Outsider.Key} {Outsider.Value}",
            "kubectl wait -n prod --for=condition=ArchiveReady kvc/demo --timeout=3m",
            "before=$(kubectl kv ctl demo -n prod put /other b -w json | jq .header.revision)",
            "kubectl kv ctl demo -n prod del --prefix /config/",
            "kubectl kv undo demo -n prod --prefix /config/ --to $before --yes",
            "kubectl kv ctl demo -n prod get /config/a",
            "! kubectl delete namespace prod 2>&1",
            "./install.sh $REGISTRY --insecure",
            "! ./install.sh $REGISTRY/other --insecure 2>&1",
            "kubectl label --overwrite crd/kvclusters.kvoperator.io app.kubernetes.io/version=100.0.0",
            "! ./install.sh $REGISTRY --insecure 2>&1",
            "kubectl get -n kv-operator deploy/kv-operator -o 'jsonpath=replicas={.spec.replicas}'",
            "kubectl get -n prod pod/demo-0 -o 'jsonpath= {.spec.containers[0].image}'",
        ]);

        Assert.Contains("Production  has every recommended setting", output, Ordinal);
        Assert.Contains("another registry would restart them", output, Ordinal);
        Assert.Contains("has the CRDs of release 100.0.0", output, Ordinal);
        Assert.Contains("/config/a\nkept\n", output, Ordinal);
        Assert.Contains($"replicas=1 {RealCluster.Gateway}:5000/kvoperator/kv-node:", output, Ordinal);
        Assert.Contains(".db.zst.age</Key>", await _store.ListAsync(), Ordinal);
        await new Outsider(new Kubectl(RealCluster.Kubeconfig, _home["cache"])).MustLearnNothingAsync("prod");
        await MustSurviveDisasterAsync();
    }

    [RealFact]
    public async Task The_installer_names_a_mistake_before_it_changes_anything()
    {
        string output = await RunAsync(
            "! ./install.sh you 2>&1",
            "! ./install.sh $REGISTRY --dry-run 2>&1",
            "! ./install.sh $REGISTRY --set replicaCount=many 2>&1",
            "! ./install.sh $REGISTRY --insecure 2>&1",
            "echo >> $(ls kv-operator-*.oci.tar)",
            "! ./install.sh $REGISTRY --insecure 2>&1",
            "! helm status kv-operator -n kv-operator 2>&1");

        Assert.Matches(
            "(?s)is not a registry.*not supported.*No image was pushed.*could not push.*checksum.*not found", output);
    }

    [RealFact]
    public async Task The_installer_replaces_another_build_only_on_request()
    {
        string output = await RunAsync(
            StartRegistry,
            "./install.sh $REGISTRY --insecure --push-only",
            "test -z \"$(./install.sh $REGISTRY --insecure --push-only)\"",
            "release=$(sed -n 's/^version=\\([^ ]*\\).*/\\1/p' install.sh)",
            """
            skopeo copy --quiet --all --dest-tls-verify=false oci-archive:kv-node-$release.oci.tar \
                docker://$REGISTRY/kvoperator/kv-operator:$release
            """,
            "! ./install.sh $REGISTRY --insecure --push-only 2>&1",

            // The registry answers with an internal error if it cannot read a tag.
            "echo damaged > $(find $HOME/registry -path \"*/kv-operator/_manifests/tags/$release/current/link\")",
            "! ./install.sh $REGISTRY --insecure --push-only 2>&1",
            "./install.sh $REGISTRY --insecure --push-only --overwrite",
            "./install.sh $REGISTRY --insecure --push-only");

        Assert.Matches("(?s)has another build of kv-operator.*cannot find out.*Pushing", output);
    }

    [RealFact]
    public async Task The_tarball_runs_three_members_and_an_archive()
    {
        string[] commands =
        [
            "systemd-analyze verify /opt/kv/systemd/*.service",
            "test $(stat -c %a /opt/kv/systemd/*.env | sort -u) = 600",
            """
            for n in 1 2 3; do
              start kv-node "/_URLS=/s/127.0.0.1/127.0.0.$n/; s/NAME=m1/NAME=m$n/; s|kv/data|m$n/data|"
            done
            """,
            "retry as_user /opt/kv/etcdctl endpoint health --cluster",
            "start kv-archive ''",
            "retry as_user /opt/kv/kv-node archive restore --from file:///var/lib/kv-archive --dry-run",
            "as_user /opt/kv/etcdctl --endpoints 127.0.0.2:2379 put hello world",
            "as_user /opt/kv/etcdctl --endpoints 127.0.0.3:2379 get hello",
            """
            as_user /opt/kv/kv-node archive restore --from file:///var/lib/kv-archive \
                --endpoints http://127.0.0.1:2379 --data-dir /var/lib/restored/data
            """,
            "as_user /opt/kv/etcdutl snapshot status /var/lib/restored/data/member/snap/db -w fields",
        ];

        string output = await DocShell.RunAsync(
            [("", $"exec unshare --net --mount --pid --fork --kill-child --mount-proc bash -eu {await ScriptAsync()}")],
            $"cd {_folder.Path}", new Dictionary<string, string>(), TimeSpan.FromMinutes(4));

        Assert.Contains("OK\nhello\nworld\n", output, Ordinal);
        Assert.Contains("\"Keys\" : 1\n", output, Ordinal);

        async Task<string> ScriptAsync()
        {
            await File.WriteAllLinesAsync(_home["host.sh"], [OnHost, .. commands]);
            return _home["host.sh"];
        }
    }

    public async ValueTask InitializeAsync()
    {
        await release.CopyToAsync(_folder.Path);
        await RemoveOperatorAsync();
    }

    public async ValueTask DisposeAsync()
    {
        if (TestContext.Current.TestState?.Result == TestResult.Failed)
            await RealCluster.ReportAsync("prod");
        await RunAsync(RemoveCluster);
        await RemoveOperatorAsync();
        if (_store is not null)
            await _store.DisposeAsync();
        _folder.Dispose();
        _home.Dispose();
    }

    /// <summary>Keeps only the bucket, the key and the saved values. The first attempt names a wrong timeline.
    /// </summary>
    private async Task MustSurviveDisasterAsync()
    {
        const string Timeline = "--set spec.bootstrap.fromSnapshot.archive.timeline";
        string[] page = DocCommand.On(DisasterTests.Page);
        string[] helm = [.. page.Where(command => command.Contains(DisasterTests.WithChart, Ordinal))];
        Assert.Equal(2, helm.Length);
        string output = await RunAsync(
        [
            "last=$(kubectl kv ctl demo -n prod put /last write -w json | jq .header.revision)",
            "kubectl wait -n prod --for=jsonpath={.status.archive.untilRevision}=$last kvc/demo --timeout=3m",
            RemoveCluster,
            "IDENTITY_FILE=backup-key.txt",
            .. page.Where(command => command.StartsWith("kubectl create", Ordinal)),
            $"{helm[0]} {Timeline}=7",
            "kubectl wait -n prod --for=condition=Degraded kvc/demo --timeout=3m",
            $"{helm[1]} {Timeline}=1",
            "kubectl wait -n prod --for=condition=Ready kvc/demo --timeout=5m",
            DocCommand.On(Page)[^1],
            "kubectl get -n prod kvc/demo -o json | jq -e '.spec.bootstrap == null'",
            "kubectl kv ctl demo -n prod get --prefix /",
        ]);

        Assert.EndsWith("/config/a\nkept\n/last\nwrite\n/other\nb\n", output, Ordinal);
    }

    private Task<string> RemoveOperatorAsync() =>
        RunAsync($"cd {ChartFiles.Root}", ReadmeTests.RemoveOperator, ReadmeTests.RemoveDefinitions);

    private Task<string> RunAsync(params string[] commands) => DocShell.RunAsync(
        commands.Select(command => (command, command)),
        $"cd {_folder.Path}; PATH=$HOME:$PATH",
        new Dictionary<string, string>
        {
            ["HOME"] = _home.Path,
            ["KUBECONFIG"] = RealCluster.Kubeconfig,
            ["DOCKER_HOST"] = $"unix://{_home["missing"]}", // If skopeo fails, the installer tries Docker.
            ["REGISTRY"] = $"{RealCluster.Gateway}:5000",
            ["BUCKET"] = MinioBucket.Name,
            ["S3_ENDPOINT"] = _store?.Endpoint ?? "",
            ["AWS_ACCESS_KEY_ID"] = MinioBucket.Id,
            ["AWS_SECRET_ACCESS_KEY"] = MinioBucket.Secret,
        },
        TimeSpan.FromMinutes(10));
}
