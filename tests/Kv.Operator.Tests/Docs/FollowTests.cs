using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json.Nodes;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;
using Kv.Sandbox.ApiServer.Storage;
using Kv.Sandbox.Client;
using Kv.Sandbox.Cluster;
using Kv.Sandbox.Json;
using Kv.Sandbox.Kubelet;
using Kv.Testing;

namespace Kv.Operator.Tests.Docs;

/// <summary>Follows the documentation from top to bottom on a cluster with a running operator: the exact commands of
/// the pages, the runbooks and Helm's notes, with the real helm, kubectl and etcdctl.</summary>
[Collection(DocsCollection.Name)]
public sealed class FollowTests : IAsyncLifetime
{
    private const string OperatorReadme = "charts/kv-operator/README.md";
    private const string ClusterReadme = "charts/kv-cluster/README.md";
    private const string Readme = "README.md";
    private const string InstallPage = "docs/start/install.md";
    private const string FirstClusterPage = "docs/start/first-cluster.md";
    private const string DeletionPage = "docs/operate/pause-and-delete.md";
    private const string UninstallSection = "Uninstall";
    private const string TlsPage = "docs/security.md";
    private const string UsersPage = "docs/security/users.md";
    private const string WithoutHelm = "kubectl apply --server-side -f charts/install.yaml";
    private const string Registry = "registry.test";

    /// <summary>Adapts the shell to the sandbox. Service names resolve as in a pod. Pods share one network, so each
    /// listens on its own address. The sandbox cannot forward ports, so a forwarded port is recorded and clients that
    /// use it are sent to its Service. A grep without a match is not a failure.</summary>
    private const string OnCluster =
        """
        mount --bind "$KV_HOSTS" /etc/hosts
        PATH=$KV_PROGRAMS:$PATH
        grep() { command grep "$@" || [ $? = 1 ]; }
        helm() {
          case "$*" in
            *charts/kv-operator*) command helm "$@" \
              --set 'config.listenAddress=$(POD_IP),members.listenAddress=$(POD_IP)' ;;
            *) command helm "$@" ;;
          esac
        }
        declare -A forwards
        kubectl() {
          if [ "$1" = port-forward ]; then
            forwards[${3%:*}]=$(command kubectl get "$2" -o jsonpath='{.metadata.name}').default.svc:${3#*:}
          elif [ "${!#}" = charts/install.yaml ]; then
            sed -E 's/(member-address=)0.0.0.0/\1$$(POD_IP)/; s/(-address=)0.0.0.0/\1$(POD_IP)/' "${!#}" |
              command kubectl "${@:1:$#-1}" -
          else
            command kubectl "$@"
          fi
        }
        forwarded() {
          local word words=()
          for word; do
            if [[ $word =~ localhost:([0-9]+) ]]; then
              word=${word/${BASH_REMATCH[0]}/${forwards[${BASH_REMATCH[1]}]}}
            fi
            words+=("$word")
          done
          env "${words[@]}"
        }
        curl() { forwarded curl --noproxy '*' "$@"; }
        etcdctl() {
          case "$*" in
            *--endpoints*) forwarded -u ETCDCTL_ENDPOINTS etcdctl "$@" ;;
            *) forwarded ETCDCTL_ENDPOINTS="$ETCDCTL_ENDPOINTS" etcdctl "$@" ;;
          esac
        }
        """;

    /// <summary>Pages whose commands use the cluster that the install page creates.</summary>
    private static readonly string[] TaskPages =
    [
        "docs/start/connect.md", "docs/backup/snapshots.md", "docs/troubleshooting.md",
        "docs/operate/scale-and-place.md",
    ];

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(170);

    private readonly TempDirectory _folder = new();
    private readonly ConcurrentQueue<string> _log = new();
    private SandboxCluster _sandbox = null!;
    private Kubectl _kubectl = null!;

    [Fact]
    public void Commands_that_need_an_operator_are_only_on_tested_pages()
    {
        string[] pages =
        [
            Readme, OperatorReadme, ClusterReadme, InstallPage, FirstClusterPage, DeletionPage, TlsPage, UsersPage,
            QuickStartTests.SandboxPage, QuickStartTests.StandalonePage, .. TaskPages,
        ];
        DocCommand[] followed = [.. pages.SelectMany(Of), .. Runbooks()];

        Assert.DoesNotContain(DocCommand.All, each => each.Text != WithoutHelm
            && CommandTable.VerificationOf(each) is { NeedsOperator: true } && !followed.Contains(each));
    }

    [Fact]
    [OutsideGate("ReadmeTests follows the same page on real nodes.")]
    public async Task The_first_cluster_serves_a_key_and_takes_a_change()
    {
        string output = await FollowAsync([Of(InstallPage).First(), .. Of(FirstClusterPage)]);

        Assert.Contains("OK\nhello\nworld\n", output, StringComparison.Ordinal);
        Assert.Equal("5", await _kubectl.RunAsync("get", "kvc/store", "-o", "jsonpath={.spec.replicas}"));
        string image = await _kubectl.RunAsync("get", "pod/store-0", "-o", "jsonpath={.spec.containers[0].image}");
        Assert.Equal($"{Registry}/kvoperator/kv-node:{Kv.Operator.Clusters.Model.Releases.Current}", image);
    }

    [Fact]
    [OutsideGate("CommandTests runs most commands of the pages, and ReadmeTests uninstalls.")]
    public async Task The_pages_lead_from_install_to_an_uninstall_that_keeps_the_backups()
    {
        DocCommand[] install = [.. Of(InstallPage)];
        Assert.True(IsInstall(install[0]));
        await FollowAsync(NotesIn(await FollowAsync(install[0])));
        await FollowAsync(install[1..]);
        await EndProcessAsync("demo-0");
        await FollowAsync([new DocCommand("", "source docs/examples/use-secret.sh demo-user-tls"), .. Runbooks()]);
        foreach (string page in TaskPages)
            await FollowAsync([.. Of(page)]);
        await FollowAsync([.. Of(DeletionPage).TakeWhile(command => command.Section != UninstallSection)]);
        await FollowAsync(
            new DocCommand("", "kubectl wait --for=create pod/demo-4 --timeout=2m"),
            new DocCommand("", "kubectl wait --for=condition=Ready kvc/demo --timeout=2m"));

        await FollowAsync([.. Of(DeletionPage).SkipWhile(command => command.Section != UninstallSection)]);

        await FollowAsync(new DocCommand("", "kubectl wait --for=delete pods --all --timeout=1m"));
        Assert.Empty((await _sandbox.Client.GetAsync(ObjectPath.Core("pods", "default"))).Items("items"));
        var files = new EnumerationOptions
        {
            RecurseSubdirectories = true,
            AttributesToSkip = FileAttributes.ReparsePoint,
        };
        Assert.NotEmpty(Directory.GetFiles(_folder["sandbox"], "monday.db", files));
        Assert.NotEmpty(Directory.GetFiles(_folder["sandbox"], "demo-*.db", files)); // the scheduled snapshot
    }

    [Fact]
    [OutsideGate("UserScenarios and StoredByReleaseTests run the operator with authentication.")]
    public async Task Snapshots_and_scaling_work_after_authentication_is_enabled_as_documented()
    {
        await FollowAsync(Of(InstallPage).First());

        // The last command of the first page rotates the CA, and so replaces the certificates that the second uses.
        DocCommand[] tls = [.. Of(TlsPage)];
        string output = await FollowAsync([.. tls[..^1], .. Of(UsersPage), tls[^1]]);

        Assert.Contains("Authentication Enabled", output, StringComparison.Ordinal);
        string asApp = await FollowAsync(
        [
            .. DocCommand.Split("",
            [
                "source docs/examples/use-secret.sh secure-user-app-tls",
                "export ETCDCTL_ENDPOINTS=https://secure.default.svc:2379",
                "etcdctl put /app/key value",
                "! etcdctl get hello 2>&1",
                "sed s/demo/secure/ docs/examples/snapshot.yaml | kubectl apply -f -",
                "kubectl wait --for=condition=Ready kvsnapshot/secure-first --timeout=2m",
                "kubectl scale kvc/secure --replicas=4",
                "kubectl wait --for=create pod/secure-3 --timeout=2m",
                "kubectl wait --for=condition=Ready kvc/secure --timeout=2m",
            ]),
        ]);
        Assert.Contains("permission denied", asApp, StringComparison.Ordinal);
    }

    [Fact]
    [OutsideGate("ChartTests renders the charts, and AppliedTests applies them.")]
    public async Task The_READMEs_of_the_charts_and_the_install_without_Helm_can_be_followed()
    {
        await FollowAsync([.. Of(OperatorReadme)]);
        DocCommand[] cluster = [.. Of(ClusterReadme)];
        Assert.True(IsInstall(cluster[0]));
        string notes = await FollowAsync(cluster[0]);
        await FollowAsync(NotesIn(notes));
        await FollowAsync(cluster[1..]);

        await FollowAsync(new DocCommand("", "helm uninstall kv-operator --namespace kv-operator --wait=legacy"));
        await FollowAsync(DocCommand.All.First(each => each.Text == WithoutHelm));
        string installed = await _kubectl.RunAsync("get", "deployment/kv-operator", "-n", "kv-operator", "-o", "json");
        Assert.Contains("--health-address=$(POD_IP):", installed, StringComparison.Ordinal);
        Assert.DoesNotContain("0.0.0.0", installed, StringComparison.Ordinal);
    }

    public async ValueTask InitializeAsync()
    {
        var images = new ImageTable();
        foreach (string prefix in new[] { "", $"{Registry}/" })
        {
            images.Add($"{prefix}kvoperator/kv-node", StoreNode.Program)
                .Add($"{prefix}kvoperator/kv-operator", OperatorRun.Program);
        }

        _sandbox = await SandboxCluster.StartAsync(
            new SandboxOptions
            {
                Directory = _folder["sandbox"],
                Images = images,
                BackoffFirst = TimeSpan.FromMilliseconds(200),
                Log = _log.Enqueue,
            },
            TestContext.Current.CancellationToken);
        _kubectl = new Kubectl(_sandbox.KubeconfigPath, _folder["cache"]);
    }

    public async ValueTask DisposeAsync()
    {
        await _sandbox.DisposeAsync();
        _folder.Dispose();
    }

    private static bool IsInstall(DocCommand command) =>
        command.Text.StartsWith("helm install", StringComparison.Ordinal);

    /// <summary>A page's runnable commands, excluding the alternative installation without Helm.</summary>
    internal static IEnumerable<DocCommand> Of(string document) => DocCommand.All.Where(command =>
        command.Document == document && command.Text != WithoutHelm
        && CommandTable.VerificationOf(command) is { IsRun: true } or { NeedsOperator: true });

    private static IEnumerable<DocCommand> Runbooks() => DocCommand.All.Where(command =>
        command.Document.Contains("/runbooks/", StringComparison.Ordinal)
        && CommandTable.VerificationOf(command) is { NeedsOperator: true });

    /// <summary>The commands in Helm's installation notes, with --watch removed so that they end.</summary>
    private static DocCommand[] NotesIn(string said)
    {
        string notes = said[said.LastIndexOf("NOTES:", StringComparison.Ordinal)..];
        string[] lines = [.. notes.Split('\n').Where(line => line.StartsWith("  ", StringComparison.Ordinal))];
        DocCommand[] commands = [.. DocCommand.Split("NOTES.txt", lines.Select(line => line[2..]))];
        Assert.NotEmpty(commands);
        return [.. commands.Select(each => each with
        {
            Text = each.Text.Replace(" --watch", "", StringComparison.Ordinal),
        })];
    }

    private static string In(string command) => command
        .Replace("REGISTRY", Registry, StringComparison.Ordinal)
        .Replace("/operator -n NAMESPACE", "/operator -n kv-operator", StringComparison.Ordinal)
        .Replace("NAMESPACE", "default", StringComparison.Ordinal)
        .Replace("MEMBER", "demo-0", StringComparison.Ordinal)
        .Replace("VERSION", Releases.Current, StringComparison.Ordinal)
        .Replace("=ONE", "=$ETCDCTL_ENDPOINTS", StringComparison.Ordinal)
        .Replace("NAME", "demo", StringComparison.Ordinal);

    private Task<string> FollowAsync(params DocCommand[] commands)
    {
        var variables = new Dictionary<string, string>
        {
            ["KUBECONFIG"] = _sandbox.KubeconfigPath,
            ["KUBECACHEDIR"] = _folder["cache"],
            ["KV_PROGRAMS"] = AppContext.BaseDirectory,
            ["TMPDIR"] = _folder.Path,
            ["KV_HOSTS"] = _sandbox.HostsPath,
            ["ETCDCTL_API"] = "3",
            ["ETCDCTL_ENDPOINTS"] = "https://demo.default.svc:2379",
        };
        foreach (string name in new[] { "HELM_CACHE_HOME", "HELM_CONFIG_HOME", "HELM_DATA_HOME" })
            variables[name] = _folder[name];
        return DocShell.RunAsync(
            commands.Select(each => (each.Text, In(each.Text))), OnCluster, variables, WaitTimeout, "--mount");
    }

    /// <summary>Crashes a member, so that <c>kubectl logs --previous</c> has output.</summary>
    private async Task EndProcessAsync(string member)
    {
        string path = ObjectPath.Core("pods", "default", member);
        static JsonObject ContainerOf(JsonObject pod) => pod.Items("status", "containerStatuses").Single();
        string id = ContainerOf(await _sandbox.Client.GetAsync(path)).Text("containerID")!;
        SystemCalls.Send(int.Parse(id["process://".Length..], CultureInfo.InvariantCulture), SystemCalls.Kill);
        using var limit = new CancellationTokenSource(WaitTimeout);
        while (ContainerOf(await _sandbox.Client.GetAsync(path, limit.Token)) is var container
            && !(container.Number("restartCount") > 0 && container.Flag("ready")))
        {
            await Pause.ForAsync(TimeSpan.FromMilliseconds(100), limit.Token);
        }

        await _kubectl.RunAsync("wait", "--for=condition=Ready", "kvc/demo", "--timeout=55s");
    }
}
