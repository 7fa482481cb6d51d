using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Kv.Operator.Tests.Sandbox;
using Kv.Operator.Tests.Scenarios;
using Kv.Sandbox.ApiServer.Access;
using Kv.Sandbox.ApiServer.Storage;
using Kv.Sandbox.Client;
using Kv.Sandbox.Cluster;
using Kv.Sandbox.Json;
using Kv.Sandbox.Kubelet;
using Kv.Testing;

namespace Kv.Operator.Tests.Admission;

/// <summary>Checks that the operator's RBAC rules are sufficient and minimal. The sandbox API server enforces them and
/// records every request over the life of a cluster that uses all features.</summary>
[OutsideGate("Every scenario runs the operator with only the rights of the chart.")]
public sealed class RightsTests : IAsyncLifetime
{
    private const string Account = "kv-operator";
    private const string User = $"system:serviceaccount:{Account}:{Account}";
    private const string Space = "data";

    /// <summary>Permissions that this test cannot exercise. The finalizers and delete rules are for an admission plugin
    /// that the sandbox lacks. Nodes are listed if a member is stranded or must move. Storage classes
    /// are listed if an unbound claim names none. The sandbox has no quotas.</summary>
    private static readonly (string Verb, string Group, string Resource)[] OfOtherPlaces =
    [
        ("update", "kvoperator.io", "kvclusters/finalizers"), ("update", "kvoperator.io", "kvsnapshots/finalizers"),
        ("update", "kvoperator.io", "kvusers/finalizers"), ("delete", "", "services"),
        ("update", "kvoperator.io", "kvrestores/finalizers"),
        ("list", "", "nodes"), ("list", "storage.k8s.io", "storageclasses"), ("list", "", "resourcequotas"),
    ];

    /// <summary>A dry run by an operator that uses finalizers.</summary>
    private static readonly (string Verb, string Group, string Resource)[] OfFinalizers =
        [("create", "kvoperator.io", "kvclusters")];

    /// <summary>Needed only if cert-manager is the issuer; see <see cref="CertManagerTests"/>.</summary>
    private static readonly string[] OfCertManager = ["certificates"];

    /// <summary>Cluster-scoped resources, which are optional for a namespace-scoped operator.</summary>
    private static readonly string[] OfTheWholeCluster =
        ["nodes", "persistentvolumes", "storageclasses", "namespaces", "customresourcedefinitions"];

    private readonly TempDirectory _folder = new();
    private readonly ConcurrentQueue<string> _log = new();
    private readonly ConcurrentDictionary<(string Verb, string Group, string Resource), bool> _heard = new();
    private SandboxCluster _sandbox = null!;

    [Fact]
    public async Task Every_RBAC_rule_is_used_and_none_is_missing()
    {
        JsonObject role = Manifests().Single(each => each.Text("kind") == "ClusterRole");
        await ApplyAsync(Manifests().Where(each => each.Text("kind") != "Pod"));
        using OperatorRun run = await StartAsync(
            "--namespaces", "", "--leader-elect", "true", "--lease-namespace", Account);

        await LiveAsync(run);

        Assert.Empty(_heard.Where(each => !each.Value).Select(each => each.Key));
        Assert.Empty(_heard.Keys.Except(Granted(role)));
        Assert.Equal(
            OfFinalizers.Concat(OfOtherPlaces).Order(),
            Granted(role).Except(_heard.Keys).Where(each => !OfCertManager.Contains(each.Resource)).Order());
        Assert.DoesNotContain(_heard.Keys, each => each.Verb == "update");
    }

    [Fact]
    public async Task A_namespaced_operator_needs_no_permissions_outside_its_namespace()
    {
        JsonObject role = Manifests().Single(each => each.Text("kind") == "ClusterRole");
        await ApplyAsync(Manifests().Where(each => each.Text("kind") is "Namespace" or "ServiceAccount"));
        await ApplyAsync(Namespaced(role));
        using OperatorRun run = await StartAsync(
            "--namespaces", Space, "--leader-elect", "true", "--lease-namespace", Space);

        await LiveAsync(run);

        Assert.Empty(_heard.Where(each => !each.Value).Select(each => each.Key.Resource).Distinct()
            .Except(OfTheWholeCluster));
        Assert.Contains(OfFinalizers[0], _heard.Keys);
    }

    public async ValueTask InitializeAsync()
    {
        _sandbox = await SandboxCluster.StartAsync(
            new SandboxOptions
            {
                Directory = _folder["sandbox"],
                Images = new ImageTable().Add("kv-node", StoreNode.Program),
                Log = _log.Enqueue,
            },
            TestContext.Current.CancellationToken);
        _sandbox.Server.Parts.Access.OnDecision = (identity, question, isAllowed) =>
        {
            if (identity.Name == User && question.Resource.Length > 0)
                Hear(question, isAllowed);
        };
        foreach (string file in Directory.EnumerateFiles(Path.Combine(AppContext.BaseDirectory, "crds")))
            await ApplyAsync(YamlReader.Read(await File.ReadAllTextAsync(file)));
        await _sandbox.Client.CreateAsync("/api/v1/namespaces", Object("v1", "Namespace", Space));
    }

    public async ValueTask DisposeAsync()
    {
        await _sandbox.DisposeAsync();
        _folder.Dispose();
    }

    private void Hear(AccessRequest question, bool isAllowed) => _heard.AddOrUpdate(
        (question.Verb, question.Group, question.Resource), isAllowed, (_, before) => before && isAllowed);

    /// <summary>Runs the whole lifecycle of a cluster that uses every kind of object that the operator creates.
    /// </summary>
    private async Task LiveAsync(OperatorRun run)
    {
        string path = ObjectPath.Of("kvoperator.io/v1", "kvclusters", Space);
        JsonObject cluster = Object("kvoperator.io/v1", "KvCluster", "full");
        cluster["spec"] = JsonFields.ParseObject(
            """
            {
              "replicas": 1,
              "storage": { "size": "100Mi", "retention": { "whenDeleted": "Delete" } },
              "tls": { "client": {}, "peer": {} },
              "networkPolicy": { "enabled": true }
            }
            """);
        cluster["metadata"]!["finalizers"] = new JsonArray("kvoperator.io/cluster"); // as an earlier operator left it
        await _sandbox.Client.CreateAsync(path, cluster);
        await UntilReadyAsync(path, run);

        // Bootstrapping from a snapshot makes the operator read a KvSnapshot.
        JsonObject copy = Object("kvoperator.io/v1", "KvCluster", "copy");
        copy["spec"] = JsonFields.ParseObject(
            """{ "replicas": 1, "bootstrap": { "fromSnapshot": { "name": "none" } } }""");
        await _sandbox.Client.CreateAsync(path, copy);
        await UntilHeardAsync(run, ("get", "kvoperator.io", "kvsnapshots"));
        await _sandbox.Client.DeleteAsync(path + "/copy");

        await ChangeAsync(
            path, """{ "spec": { "storage": { "size": "200Mi" }, "options": { "logLevel": "Warn" } } }""");
        await UntilReadyAsync(path, run);
        await ChangeAsync(path,
            """
            {
              "metadata": { "annotations": { "kvoperator.io/rotate-authority": "1" } },
              "spec": { "networkPolicy": { "enabled": false }, "disruption": { "enabled": false } }
            }
            """);
        await UntilHeardAsync(run, ("patch", "", "secrets"), ("delete", "networking.k8s.io", "networkpolicies"),
            ("delete", "policy", "poddisruptionbudgets"));

        await LiveWithSnapshotsAsync(path, run);
        await LiveWithUserAsync(run);
        await LiveWithRestoreAsync(run);

        // Repeating an action patches the existing event's count instead of creating an event.
        await ChangeAsync(path, """{ "spec": { "options": { "logLevel": "Error" } } }""");
        await UntilReadyAsync(path, run);
        await UntilHeardAsync(run, ("patch", "events.k8s.io", "events"));
        await ChangeAsync(path, """{ "spec": { "storage": { "retention": { "whenDeleted": "Delete" } } } }""");
        await _sandbox.Client.DeleteAsync(path + "/full");
        await UntilAsync(run, "be gone", async () => await _sandbox.Client.FindAsync(path + "/full") is null);
        await UntilHeardAsync(run, ("delete", "", "persistentvolumeclaims"));
    }

    private async Task LiveWithRestoreAsync(OperatorRun run)
    {
        string path = ObjectPath.Of("kvoperator.io/v1", "kvrestores", Space);
        JsonObject restore = Object("kvoperator.io/v1", "KvRestore", "unconfirmed");
        restore["spec"] = JsonFields.ParseObject("""{ "cluster": "full", "from": { "archive": { "revision": 7 } } }""");
        await _sandbox.Client.CreateAsync(path, restore);
        await UntilHeardAsync(run, ("patch", "kvoperator.io", "kvrestores/status"));
        await _sandbox.Client.DeleteAsync(path + "/unconfirmed");
    }

    private async Task LiveWithUserAsync(OperatorRun run)
    {
        string path = ObjectPath.Of("kvoperator.io/v1", "kvusers", Space);
        JsonObject user = Object("kvoperator.io/v1", "KvUser", "app");
        user["spec"] = JsonFields.ParseObject(
            """{ "cluster": "full", "permissions": [{ "prefix": "", "access": "ReadWrite" }] }""");
        user["metadata"]!["finalizers"] = new JsonArray("kvoperator.io/user-secret"); // as for a Secret elsewhere
        await _sandbox.Client.CreateAsync(path, user);
        await UntilAsync(run, "add the user", async () =>
            (await _sandbox.Client.GetAsync(path + "/app")).Text("status", "phase") == "Ready");
        await _sandbox.Client.DeleteAsync(path + "/app");
        await UntilAsync(run, "remove the user", async () => await _sandbox.Client.FindAsync(path + "/app") is null);
    }

    /// <summary>Runs a schedule until one snapshot replaces another.</summary>
    private async Task LiveWithSnapshotsAsync(string path, OperatorRun run)
    {
        JsonObject claim = Object("v1", "PersistentVolumeClaim", "backups");
        claim["spec"] = JsonFields.ParseObject(
            """{ "accessModes": ["ReadWriteOnce"], "resources": { "requests": { "storage": "100Mi" } } }""");
        await _sandbox.Client.CreateAsync(ObjectPath.Core("persistentvolumeclaims", Space), claim);
        JsonObject cluster = await _sandbox.Client.GetAsync(path + "/full");

        // Retention orders two snapshots from the same second by their names, so this name must sort first.
        JsonObject snapshot = Object("kvoperator.io/v1", "KvSnapshot", "earlier");
        snapshot["metadata"]!["annotations"] =
            new JsonObject { ["kvoperator.io/cluster-uid"] = cluster.Text("metadata", "uid") };
        snapshot["metadata"]!["finalizers"] = new JsonArray("kvoperator.io/snapshot");
        snapshot["spec"] = JsonFields.ParseObject(
            """
            {
              "cluster": "full", "deletionPolicy": "Delete",
              "destination": { "persistentVolumeClaim": { "claimName": "backups" } }
            }
            """);
        string snapshots = ObjectPath.Of("kvoperator.io/v1", "kvsnapshots", Space);
        await _sandbox.Client.CreateAsync(snapshots, snapshot);

        // The operator would remove the schedule's label from a new snapshot that it has not asked for.
        await UntilAsync(run, "take the snapshot", async () =>
            (await _sandbox.Client.GetAsync(snapshots + "/earlier")).Text("status", "phase") == "Done");
        await _sandbox.Client.MergeAsync(
            snapshots + "/earlier",
            JsonFields.ParseObject("""{ "metadata": { "labels": { "kvoperator.io/snapshot-schedule": "full" } } }"""));
        await ChangeAsync(
            path,
            """
            {
              "spec": { "snapshots": {
                "schedule": "0 0 1 1 *", "immediate": true, "retention": { "keepLast": 1 },
                "destination": { "persistentVolumeClaim": { "claimName": "backups" } }
              } }
            }
            """);
        await UntilHeardAsync(run, ("create", "kvoperator.io", "kvsnapshots"), ("delete", "batch", "jobs"),
            ("delete", "kvoperator.io", "kvsnapshots"), ("patch", "kvoperator.io", "kvsnapshots"));
    }

    private Task<JsonObject> ChangeAsync(string path, string change) =>
        _sandbox.Client.MergeAsync(path + "/full", JsonFields.ParseObject(change));

    private Task UntilHeardAsync(OperatorRun run, params (string, string, string)[] all) =>
        UntilAsync(run, $"ask to {string.Join(", ", all)}", () => Task.FromResult(all.All(_heard.ContainsKey)));

    private Task UntilReadyAsync(string path, OperatorRun run) => UntilAsync(run, "be ready", async () =>
    {
        JsonObject found = await _sandbox.Client.GetAsync(path + "/full");
        bool hasPod = await _sandbox.Client.FindAsync(ObjectPath.Core("pods", Space, "full-0")) is { } pod
            && pod.Text("metadata", "deletionTimestamp") is null && SharedSandbox.IsReady(pod);
        return hasPod && found.Number("status", "observedGeneration") == found.Number("metadata", "generation")
            && found.Items("status", "conditions").Any(
                each => each.Text("type") == "Ready" && each.Text("status") == "True");
    });

    private async Task UntilAsync(OperatorRun run, string what, Func<Task<bool>> isSo)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        DateTime end = DateTime.UtcNow.AddSeconds(60);
        while (!await isSo())
        {
            Assert.True(
                DateTime.UtcNow < end, $"It does not {what}.\n{run.Output}\n{string.Join('\n', _log.TakeLast(20))}");
            await timer.WaitForNextTickAsync();
        }
    }

    private async Task<OperatorRun> StartAsync(params string[] flags)
    {
        JsonObject token = await _sandbox.Client.CreateAsync(
            ObjectPath.Core("serviceaccounts", Account, Account) + "/token",
            Object("authentication.k8s.io/v1", "TokenRequest", ""));
        string path = _folder["operator-kubeconfig"];
        Kubeconfig.Write(path, _sandbox.Url, _sandbox.AuthorityPem, token.Text("status", "token") ?? "", Space);
        var run = new OperatorRun(path, Space, [.. flags, "--image-repository", "kv-node"]);
        run.Start();
        return run;
    }

    private async Task ApplyAsync(IEnumerable<JsonObject> values)
    {
        var applier = new Applier(_sandbox.Client, "tests");
        foreach (JsonObject value in values)
            await applier.ApplyAsync(value.ToString(), CancellationToken.None);
    }

    private static IReadOnlyList<JsonObject> Manifests() => YamlReader.Read(OperatorManifest.Read());

    /// <summary>Converts the ClusterRole to a Role, without the cluster-scoped resources.</summary>
    private static IEnumerable<JsonObject> Namespaced(JsonObject clusterRole)
    {
        JsonObject role = Object("rbac.authorization.k8s.io/v1", "Role", Account);
        role["metadata"]!["namespace"] = Space;
        role["rules"] = new JsonArray(
        [
            .. clusterRole.Items("rules")
                .Where(rule => !rule.Texts("resources").Any(OfTheWholeCluster.Contains))
                .Select(rule => rule.DeepClone()),
        ]);
        yield return role;
        JsonObject binding = Object("rbac.authorization.k8s.io/v1", "RoleBinding", Account);
        binding["metadata"]!["namespace"] = Space;
        binding["roleRef"] = JsonFields.ParseObject(
            $$"""{ "apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": "{{Account}}" }""");
        binding["subjects"] = new JsonArray(JsonFields.ParseObject(
            $$"""{ "kind": "ServiceAccount", "name": "{{Account}}", "namespace": "{{Account}}" }"""));
        yield return binding;
    }

    private static IEnumerable<(string Verb, string Group, string Resource)> Granted(JsonObject role) =>
        from rule in role.Items("rules")
        from verb in rule.Texts("verbs")
        from fromGroup in rule.Texts("apiGroups")
        from resource in rule.Texts("resources")
        select (verb, fromGroup, resource);

    private static JsonObject Object(string apiVersion, string kind, string name)
    {
        JsonObject value = new() { ["apiVersion"] = apiVersion, ["kind"] = kind };
        if (name.Length > 0)
            value["metadata"] = new JsonObject { ["name"] = name };
        return value;
    }
}
