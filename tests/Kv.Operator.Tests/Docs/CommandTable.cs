namespace Kv.Operator.Tests.Docs;

/// <summary>Lists how each documented command is verified. The first matching prefix wins.</summary>
internal static class CommandTable
{
    private const string Benchmark = "a benchmark takes minutes and needs an idle machine";
    private const string NoForwarding =
        "the API server of the sandbox forwards no ports; what is served at localhost of a pod is tested";

    public static IReadOnlyList<(string Begins, How How)> Lines { get; } =
    [
        ("kubectl apply --server-side -f charts/install.yaml", How.Followed),
        ("kubectl apply", How.Run),
        ("kubectl annotate", How.Run),
        ("kubectl patch", How.Run),
        ("kubectl describe pod MEMBER -n NAMESPACE; kubectl logs", How.Followed),
        ("kubectl describe", How.Run),
        ("kubectl wait --for=condition=Ready kvc/demo", How.Run),
        ("kubectl wait --for=condition=Ready kvc/store", How.Run),
        ("kubectl wait", How.Followed),
        ("kubectl scale", How.Run),
        ("kubectl get certificates", How.Not("cert-manager is not there; CertManagerTests defines its Certificate")),
        ("kubectl get", How.Run),
        ("kubectl delete kvc --all", How.Followed),
        ("kubectl delete --ignore-not-found -f charts/uninstall.yaml", How.Test(
            "Kv.Operator.Tests/Charts/UninstallTests.cs", "Backups_and_volumes_outlive_the_operator_and_its_CRDs",
            "uninstall.yaml")),
        ("kubectl delete crd", How.Followed),
        ("kubectl explain", How.Run),
        ("kubectl exec", How.Test(
            "Kv.Operator.Tests/RealNodes/ReadmeTests.cs", "The_documented_commands_install_use_and_uninstall_a_cluster",
            "kubectl exec store-0 -- etcdctl")),
        ("kubectl logs", How.Followed),
        ("kubectl top", How.Not("there is no server of metrics, which is not ours")),
        ("kubectl debug", How.Not("the kubelet of the sandbox knows no ephemeral containers")),
        ("kubectl port-forward service", How.Followed), // emulated: see FollowTests.OnCluster
        ("kubectl port-forward", How.Not(NoForwarding)),
        ("helm install", How.Followed),
        ("helm upgrade", How.Followed),
        ("helm test", How.Followed),
        ("helm uninstall", How.Followed),
        ("docker build", How.Test(
            "Kv.Operator.Tests/Charts/ImageTests.cs", "An_image_runs_its_program_as_nobody_and_says_how_it_is",
            "BuiltImages images")), // built with these commands
        ("release", How.Not("it needs a registry, and compiles the node once more for each architecture")),
        ("cosign verify", How.Not("there is no registry with signed images")),
        ("docker push", How.Not("there is no registry to push to")),
        ("kind load", How.Not("kind needs a Docker engine")),
        ("minikube image load", How.Not("minikube needs a Docker engine or a virtual machine")),
        ("tests/tools/cluster.sh", How.Not("it needs root; tests/run.sh starts its real cluster with it")),
        ("dotnet run --project tests/Kv.Sandbox", How.Followed),
        ("dotnet run -c Release --project node/Kv.Server", How.Followed),
        ("dotnet run -c Release --project tests/Kv.Simulation.Tests", How.Not("it takes minutes, or hours")),
        ("dotnet publish node/Kv.Server -c Release -r linux-x64", How.Not(
            "Dockerfile.node does so, and tests/run.sh has it built before any test")),
        ("dotnet publish node/Kv.Server -c Release -r linux-arm64", How.Not(
            "it takes the compilers for another machine")),
        ("dotnet artifacts/bin/Kv.Operator.Tests", How.Not("it runs these very tests")),
        ("KV_KUBERNETES=", How.Not("it runs these very tests")),
        ("tests/run.sh", How.Not("it runs this very test")),
        ("tests/Kv.Simulation.Tests/mutations.sh", How.Not("it takes hours")),
        ("tests/Kv.Benchmarks", How.Not(Benchmark)),
        ("PAIRS", How.Not(Benchmark)),
        ("kv-operator", How.Run),
        ("etcdctl --endpoints=MEMBERS", How.Test(
            "Kv.Operator.Tests/Scenarios/WayBackScenarios.cs",
            "A_cluster_moves_back_to_etcd_under_load_and_loses_no_write",
            "--learner", "promote", "move-leader", "remove")),
        ("etcdctl", How.Followed),
        ("curl", How.Followed),
        ("export", How.Followed),
        ("unset", How.Followed),
        ("address", How.Followed),
        ("source docs/examples/use-secret.sh", How.Followed),
    ];

    /// <summary>Commands that the docs only mention, and do not ask readers to run as written.</summary>
    public static IReadOnlySet<string> Names { get; } = new HashSet<string>
    {
        "dotnet run", "etcdctl make-mirror", "etcdctl member remove", "etcdctl snapshot save", "helm rollback",
        "helm uninstall", "helm upgrade", "kubectl apply", "kubectl describe", "kubectl describe certificate",
        "kubectl drain", "kubectl logs --previous", "kubectl scale", "kv-node snapshot restore --from URL",
        "kv-node snapshot take", "kv-operator probe URL", "etcdctl member add",
        "etcdctl member list",
    };

    /// <summary>The index of the table entry for a command; -1 if none matches.</summary>
    public static int LineOf(DocCommand command) => Lines.ToList().FindIndex(line =>
        command.Text.StartsWith(line.Begins, StringComparison.Ordinal)
        && (command.Text.Length == line.Begins.Length || EndsWord(command.Text[line.Begins.Length])));

    private static bool EndsWord(char next) => !char.IsLetterOrDigit(next) && next != '-';

    public static How? HowOf(DocCommand command) => LineOf(command) is >= 0 and var line ? Lines[line].How : null;
}

/// <summary>How a command is verified: run against a bare API server, run with an operator, covered by a named test, or
/// not testable here for a stated reason.</summary>
internal sealed record How(string File, string Method, IReadOnlyList<string> Words, string Reason)
{
    /// <summary>The command is run by <see cref="CommandTests"/>.</summary>
    public static How Run { get; } = new("", "", [], "");

    /// <summary>The command is run by <see cref="FollowTests"/>.</summary>
    public static How Followed { get; } = new("", "", [], "") { NeedsOperator = true };

    public bool NeedsOperator { get; private init; }

    public bool IsRun => File.Length == 0 && Reason.Length == 0 && !NeedsOperator;

    /// <param name="file">The path relative to tests/.</param>
    /// <param name="method">The test method.</param>
    /// <param name="words">Strings that the file must contain.</param>
    public static How Test(string file, string method, params string[] words) => new(file, method, words, "");

    public static How Not(string reason) => new("", "", [], reason);
}
