namespace Kv.Operator.Tests.Docs;

/// <summary>Lists how each documented command is verified. The first matching prefix, page or section wins.
/// </summary>
internal static class CommandTable
{
    private const string Benchmark = "a benchmark takes minutes and needs an idle machine";
    private const string NoForwarding =
        "the API server of the sandbox forwards no ports; what is served at localhost of a pod is tested";

    private static readonly Verification Drill = Verification.Test(
        "Kv.Operator.Tests/RealNodes/PluginBackupTests.cs",
        "Backups_are_taken_and_restored_and_the_report_of_a_viewer_has_no_data");

    private static readonly Verification OnLaptop = Verification.Test(
        "Kv.Operator.Tests/Delivery/LaptopTests.cs",
        "Docker_alone_leads_to_a_production_cluster_with_a_verified_backup");

    public static IReadOnlyList<(string Begins, Verification Verification)> Lines { get; } =
    [
        ("./install.sh --load", Verification.Test(
            "Kv.Operator.Tests/Delivery/LaptopTests.cs",
            "Loaded_images_run_the_cluster_of_the_README_without_a_registry")),
        .. TaskPageTable.Lines,
        ("docs/operate/plugin.md", Verification.Test(
            "Kv.Operator.Tests/RealNodes/PluginRoutineTests.cs",
            "A_cluster_is_restarted_hibernated_and_recovered")),
        ("kubectl kv", Verification.Test(
            "Kv.Operator.Tests/Plugin/PluginTests.cs", "Every_documented_command_is_complete")), // only parsed
        ("docs/backup/stolen-credentials.md", Verification.Test(
            "Kv.Interop.Tests/Archives/ProtectedBucketTests.cs",
            "The_page_restores_every_archived_write_after_all_files_were_overwritten_and_deleted")),
        ("docs/start/production.md", Verification.Test(
            "Kv.Operator.Tests/Delivery/ReleaseFolderTests.cs",
            "The_folder_installs_a_production_cluster")),
        ("docs/start/control-plane.md", Verification.Test(
            "Kv.Operator.Tests/RealNodes/HostedPlaneTests.cs",
            "Two_control_planes_share_a_store_and_each_goes_back_alone")),
        ("artifacts/release/install.sh", Verification.Not("it is ./install.sh, from another folder")),
        ("release/build.sh", OnLaptop),
        ("tar -xzf kubectl-kv-*.tar.gz", OnLaptop),
        ("kubectl create namespace NAMESPACE", Verification.Not("it only prepares for the pull secret")),
        ("kubectl create secret docker-registry", Verification.Not("the tests' registry has no login")),
        ("sudo", Verification.Not("it needs systemd; ReleaseFolderTests runs the units' commands as their user")),
        ("docs/backup/archive.md", Verification.Test(
            "Kv.Operator.Tests/RealNodes/ArchiveTests.cs",
            "A_cluster_is_restored_in_place_after_a_deletion_and_after_losing_all_volumes")),
        ("docs/standalone/standby.md", Verification.Test(
            "Kv.Interop.Tests/Archives/StandbyCommandTests.cs",
            "A_switchover_keeps_revisions_history_leases_and_users")),
        ("docs/backup/namespace.md", Verification.Test(
            "Kv.Operator.Tests/RealNodes/NamespaceUndoTests.cs",
            "A_deleted_namespace_comes_back_with_its_contents")),
        ("docs/migrate/bitnami.md", Verification.Test(
            "Kv.Operator.Tests/RealNodes/BitnamiTests.cs",
            "A_client_keeps_its_address_token_watch_and_lease")), // but not the two commands for that chart
        ("kubectl apply --server-side -f charts/install.yaml", Verification.Followed),
        ("kubectl apply", Verification.Run),
        ("kubectl annotate", Verification.Run),
        ("kubectl patch", Verification.Run),
        ("kubectl edit", Verification.Not("it opens an editor")),
        ("kubectl describe pod MEMBER -n NAMESPACE; kubectl logs", Verification.Followed),
        ("kubectl describe", Verification.Run),
        ("kubectl wait --for=condition=Ready kvc/demo", Verification.Run),
        ("kubectl wait --for=condition=Ready kvc/store", Verification.Run),
        ("kubectl wait", Verification.Followed),
        ("kubectl scale", Verification.Run),
        ("kubectl get certificates",
            Verification.Not("cert-manager is not there; CertManagerTests defines its Certificate")),
        ("kubectl get", Verification.Run),
        ("kubectl delete kvc restored", Drill),
        ("kubectl delete pvc,secret", Drill),
        ("kubectl delete kvc --all", Verification.Followed),
        ("kubectl delete --ignore-not-found -f charts/uninstall.yaml", Verification.Test(
            "Kv.Operator.Tests/RealNodes/UninstallTests.cs", "Backups_and_volumes_outlive_the_operator_and_its_CRDs")),
        ("kubectl delete crd", Verification.Followed),
        ("kubectl delete validatingadmissionpolicybinding", Verification.Followed),
        ("kubectl explain", Verification.Run),
        ("kubectl exec", Verification.Test(
            "Kv.Operator.Tests/RealNodes/ReadmeTests.cs",
            "The_documented_commands_install_use_and_uninstall_a_cluster")),
        ("kubectl logs", Verification.Followed),
        ("kubectl top", Verification.Not("there is no server of metrics, which is not ours")),
        ("kubectl debug", Verification.Not("the kubelet of the sandbox knows no ephemeral containers")),
        ("kubectl port-forward service", Verification.Followed), // emulated: see FollowTests.OnCluster
        ("kubectl port-forward", Verification.Not(NoForwarding)),
        ("helm install", Verification.Followed),
        ("helm upgrade", Verification.Followed),
        ("helm test", Verification.Followed),
        ("helm uninstall", Verification.Followed),
        ("docker build", Verification.Test(
            "Kv.Operator.Tests/Charts/ImageTests.cs",
            "An_image_runs_as_non_root_and_has_the_expected_metadata")), // built with these commands
        ("docker", Verification.Test(
            "Kv.Operator.Tests/Delivery/ComposeTests.cs", "The_commands_for_Docker_run_three_members_and_then_one")),
        ("release", Verification.Not("it needs cosign, syft or crane, and a public registry")),
        ("cosign verify", Verification.Not("there is no registry with signed images")),
        ("tests/tools/machines.sh", Verification.Not("it is a test itself, and needs root and emulators")),
        ("tests/tools/cluster.sh", Verification.Not("it needs root; tests/run.sh starts its real cluster with it")),
        ("dotnet run -c Release --project node/Kv.Server", Verification.Followed),
        ("dotnet run -c Release --project tests/Kv.Simulation.Tests", Verification.Not("it takes minutes, or hours")),
        ("dotnet publish node/Kv.Server -c Release -r linux-arm64", Verification.Not(
            "it takes the compilers for another machine")),
        ("dotnet artifacts/bin/Kv.Operator.Tests", Verification.Not("it runs these very tests")),
        ("KV_KUBERNETES=", Verification.Not("it runs these very tests")),
        ("dotnet run --project tests/Kv.Interop.Tests", Verification.Not("tests/run.sh runs these tests")),
        ("dotnet test", Verification.Not("it runs this very test")),
        ("tests/tools/record-release.sh", Verification.Not("it writes the fixtures of StoredByReleaseTests")),
        ("tests/tools/regenerate.sh", Verification.Not("it rewrites the files that the tests compare")),
        ("kubectl delete pod kv-operator", Verification.Not("it prepares a session in a debugger")),
        ("tests/tools/fuzz.sh", Verification.Not("it takes minutes; FuzzTests runs the same targets briefly")),
        ("./quick-start.sh", Verification.Followed),
        ("source .sandbox/env", Verification.Followed),
        ("tests/Kv.Benchmarks/draw-chart.sh", Verification.Test(
            "Kv.Operator.Tests/Docs/ReadmeContentTests.cs", "The_chart_shows_the_published_figures")),
        ("tests/run.sh", Verification.Not("it runs this very test")),
        ("tests/Kv.Simulation.Tests/mutations.sh", Verification.Not("it is a phase of tests/run.sh")),
        ("KV_ETCD", Verification.Not(Benchmark)),
        ("KV_NODE", Verification.Not(Benchmark)),
        ("kv-node --name", Verification.Not("it runs until it is stopped; ClusterTests starts three members")),
        ("kv-node archive", Verification.Test(
            "Kv.Interop.Tests/Archives/ArchiveCommandTests.cs",
            "An_encrypted_archive_outlasts_failures_and_restores_for_etcd")),
        ("kv-node snapshot take", Verification.Test(
            "Kv.Interop.Tests/Snapshots/EmptySnapshotTests.cs",
            "A_snapshot_without_keys_is_restored_with_a_raised_revision")),
        ("kv-node snapshot restore", Verification.Test(
            "Kv.Interop.Tests/Snapshots/EmptySnapshotTests.cs",
            "A_snapshot_without_keys_is_restored_with_a_raised_revision")),
        ("kv-node", Verification.Test(
            "Kv.Interop.Tests/Ctl/CtlCommandTests.cs",
            "The_binary_works_in_shell_scripts")),
        ("kv-operator", Verification.Run),
        ("etcdctl --endpoints=MEMBERS", Verification.Test(
            "Kv.Operator.Tests/Scenarios/WayBackScenarios.cs",
            "A_cluster_moves_back_to_etcd_under_load_and_loses_no_write")),
        ("etcdctl", Verification.Followed),
        ("curl", Verification.Followed),
        ("export", Verification.Followed),
        ("address", Verification.Followed),
        ("source docs/examples/use-secret.sh", Verification.Followed),
    ];

    /// <summary>Commands that the docs only mention, and do not ask readers to run as written.</summary>
    public static IReadOnlySet<string> Names { get; } = new HashSet<string>
    {
        "dotnet run", "etcdctl member remove", "etcdctl snapshot save", "helm rollback",
        "helm uninstall", "helm upgrade", "kubectl apply", "kubectl describe", "kubectl describe certificate",
        "kubectl drain", "kubectl logs --previous", "kubectl scale", "kv-node snapshot restore --from URL",
        "kv-node snapshot take", "kv-operator probe URL", "etcdctl member add",
        "etcdctl member update", "etcdctl alarm disarm", "etcdutl snap stat",
        "etcdctl help COMMAND", "etcdctl options", "etcdctl downgrade",
        "kubectl kv standby",
    };

    /// <summary>The index of the table entry for a command; -1 if none matches.</summary>
    public static int LineOf(DocCommand command) => Lines.ToList().FindIndex(line =>
        command.Document == line.Begins
        || (line.Begins.StartsWith($"{command.Document}#", StringComparison.Ordinal)
            && line.Begins == $"{command.Document}#{command.Section}")
        || (command.Text.StartsWith(line.Begins, StringComparison.Ordinal)
            && (command.Text.Length == line.Begins.Length || EndsWord(command.Text[line.Begins.Length]))));

    private static bool EndsWord(char next) => !char.IsLetterOrDigit(next) && next != '-';

    public static Verification? VerificationOf(DocCommand command) =>
        LineOf(command) is >= 0 and var line ? Lines[line].Verification : null;
}

/// <summary>How a command is verified: run against a bare API server, run with an operator, covered by a named test, or
/// not testable here for a stated reason.</summary>
internal sealed record Verification(string File, string Method, string Reason)
{
    /// <summary>The command is run by <see cref="CommandTests"/>.</summary>
    public static Verification Run { get; } = new("", "", "");

    /// <summary>The command is run by <see cref="FollowTests"/>.</summary>
    public static Verification Followed { get; } = new("", "", "") { NeedsOperator = true };

    public bool NeedsOperator { get; private init; }

    public bool IsRun => File.Length == 0 && Reason.Length == 0 && !NeedsOperator;

    /// <param name="file">The path relative to tests/.</param>
    /// <param name="method">The test method.</param>
    public static Verification Test(string file, string method) => new(file, method, "");

    public static Verification Not(string reason) => new("", "", reason);
}
