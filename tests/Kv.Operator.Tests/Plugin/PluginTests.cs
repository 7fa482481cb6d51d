using System.Text.Json.Nodes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.StatusPage;
using Kv.Plugin.Clusters;
using Kv.Plugin.Commands;
using Kv.Plugin.Reports;
using Kv.Plugin.Screens;
using static System.StringComparison;

namespace Kv.Operator.Tests.Plugin;

public sealed class PluginTests
{
    /// <summary>The screen of <c>kubectl kv status</c>.</summary>
    internal static string StatusOf(
        V1KvCluster cluster, DateTimeOffset now, int width = int.MaxValue, JsonNode? pods = null)
    {
        using var text = new StringWriter();
        var view = new ClusterView(JsonNode.Parse(KubernetesJson.Serialize(cluster))!);
        new StatusScreen(new Screen(text, TextReader.Null, width, hasColor: false), view, now).Write(pods, null);
        return text.ToString();
    }

    [Theory]
    [InlineData(ProgressReason.SwitchingTls, 3, true)]
    [InlineData(ProgressReason.SwitchingTls, 2, false)]
    [InlineData(ProgressReason.Recovering, 3, false)]
    public void A_restored_cluster_is_up_although_its_change_of_TLS_waits_for_clients(
        ProgressReason reason, int ready, bool isUp)
    {
        var cluster = new ClusterView(JsonNode.Parse($$"""
            { "spec": { "replicas": 3 }, "status": { "readyReplicas": {{ready}}, "conditions": [
              { "type": "Available", "status": "True" },
              { "type": "Ready", "status": "False", "reason": "{{reason}}" }] } }
            """)!);

        Assert.Equal(isUp, cluster.IsUp);
    }

    [Theory]
    [InlineData("True True True", 3, "Running, 3 of 3 ready.*is healthy(?!.*3m)")]
    [InlineData("True True False", 2, "Running, 2 of 3 ready.*is healthy")]
    [InlineData("True True", 3, "Unknown, 2 of 3 ready\n\nFault: PodsNotReady.*do today.*demo-2 +Voter +down")]
    [InlineData("False False False", 3, "Unknown, 0 of 3 ready\n\nFault: PodsNotReady.*do now.* NotReady")]
    public void The_status_is_compared_with_the_pods(string readiness, int reported, string screen)
    {
        V1KvCluster cluster = PageSamples.Healthy("demo");
        (cluster.Status.ReadyReplicas, cluster.Status.ObservedAt) = (reported, DateTime.UtcNow.AddMinutes(-3));
        IEnumerable<string> items = readiness.Split(' ').Select((ready, number) => $$"""
            { "metadata": { "name": "demo-{{number}}" },
              "status": { "phase": "Running", "conditions": [{ "type": "Ready", "status": "{{ready}}" }] } }
            """);
        var pods = JsonNode.Parse($$"""{ "items": [{{string.Join(',', items)}}] }""");

        Assert.Matches($"(?s){screen}", StatusOf(cluster, DateTimeOffset.UtcNow, pods: pods));
    }

    [Theory]
    [InlineData("ArchiveVerified", "Unknown", "Checking", "Note: BackupUnconfirmed")]
    [InlineData("FaultTolerant", "False", "TooFewMembers", "Wait for the missing members")]
    [InlineData("FaultTolerant", "False", "SingleZone", "Add nodes or zones")]
    public void A_warning_fits_the_cluster(string type, string status, string reason, string text)
    {
        V1KvCluster cluster = PageSamples.Healthy("demo");
        cluster.Status.Conditions!.Add(new() { Type = type, Status = status, Reason = reason });

        Assert.Contains(text, StatusOf(cluster, DateTimeOffset.UtcNow), Ordinal);
    }

    [Fact]
    public void An_old_key_is_a_problem_only_if_it_is_missing()
    {
        V1KvCluster cluster = PageSamples.Healthy("demo");
        cluster.Status.Snapshots =
            new() { OldKeys = [new() { Recipient = "age1gone", Missing = true }, new() { Recipient = "age1held" }] };

        string screen = StatusOf(cluster, DateTimeOffset.UtcNow);

        Assert.Matches("(?s)Fault: BackupKeyMissing.*age1gone", screen);
        Assert.DoesNotContain("age1held", screen, Ordinal);
    }

    [Fact]
    public void A_restore_is_not_taken_for_a_loss_of_nodes()
    {
        V1KvCluster cluster = PageSamples.WithoutQuorum(PageSamples.Healthy("demo"));
        (cluster.Status.Recovery, cluster.Status.Problems) = (new KvRecoveryStatus { Number = 1 }, null);

        Assert.Contains("A restore has stopped the members", StatusOf(cluster, DateTimeOffset.UtcNow), Ordinal);
    }

    [Theory]
    [InlineData("QuorumLost PodImageMissing", "(?s)needs no recovery.*kubectl edit kvcluster demo")]
    [InlineData("QuorumLost NotAllowed", "(?s)needs no recovery.*kubectl describe resourcequota")]
    [InlineData("QuorumLost PodUnschedulable", "(?s)kubectl kv recover.*kubectl describe pods")]
    public void A_recovery_is_not_advised_for_a_mistake_in_the_spec(string reasons, string screen)
    {
        V1KvCluster cluster = PageSamples.WithoutQuorum(PageSamples.Healthy("demo"));
        cluster.Status.Problems = [.. reasons.Split(' ').Select(reason => new KvProblem { Reason = reason })];
        cluster.Status.Conditions = [new() { Type = "Degraded", Status = "True", Reason = "QuorumLost" }];

        Assert.Matches(screen, StatusOf(cluster, DateTimeOffset.UtcNow));
    }

    [Theory]
    [InlineData("ValidatingAdmissionPolicy 'images' denied request")]
    [InlineData("admission webhook \"images\" denied the request")]
    public void A_denial_by_a_policy_leads_to_the_spec_and_not_to_the_quotas(string message)
    {
        V1KvCluster cluster = PageSamples.Healthy("demo");
        cluster.Status.Conditions =
            [new() { Type = "Degraded", Status = "True", Reason = "NotAllowed", Message = message }];

        Assert.Contains("kubectl edit kvcluster demo", StatusOf(cluster, DateTimeOffset.UtcNow), Ordinal);
    }

    [Fact]
    public void A_recovery_is_not_advised_for_a_replaced_source()
    {
        V1KvCluster cluster = PageSamples.WithoutQuorum(PageSamples.Healthy("demo"));
        (cluster.Status.Archive, cluster.Status.Problems) = (new KvArchiveStatus { Replaced = true }, null);

        string screen = StatusOf(cluster, DateTimeOffset.UtcNow);

        Assert.Matches("(?s)Fault: QuorumLost.*a recovery here makes a second writer", screen);
        Assert.DoesNotContain("kubectl kv recover", screen, Ordinal);
    }

    [Fact]
    public void A_standby_whose_source_is_silent_names_the_promotion()
    {
        V1KvCluster cluster = PageSamples.Healthy("demo");
        cluster.Status.Conditions = [new() { Type = "Following", Status = "False", Reason = "SourceSilent" }];

        Assert.Matches("kubectl kv promote demo .*--force", StatusOf(cluster, DateTimeOffset.UtcNow));
    }

    [Theory]
    [InlineData("True", "Replaying", "at most 12s behind\nIt reports this.\n")]
    [InlineData("False", "WrongKey", "not following\n\nFault: NotFollowing\n  It reports this.\n")]
    public void A_standby_names_its_source_and_its_lag_instead_of_members(string status, string reason, string top)
    {
        var now = new DateTime(2026, 1, 31, 12, 0, 0, DateTimeKind.Utc);
        V1KvCluster cluster = PageSamples.Healthy("demo");
        cluster.Spec.Archive = new();
        cluster.Spec.Standby =
            new() { Cluster = "east", Namespace = "far", Destination = new() { S3 = new() { Bucket = "b" } } };
        cluster.Status = new()
        {
            Phase = "Standby",
            Message = "It reports this.",
            Standby = new() { SourceId = "e1", Revision = 7, AsOf = now.AddSeconds(-12) },
            Conditions = [new() { Type = "Following", Status = status, Reason = reason, Message = "It reports this." }],
        };

        string screen = StatusOf(cluster, now);

        Assert.Contains($"demo: Standby of far/east, {top}", screen, Ordinal);
        Assert.Matches("Source +far/east .cluster e1., .* the bucket b\nReplayed +revision 7, as of 12s ago", screen);
        Assert.DoesNotMatch("of 3 ready|MEMBER|not reported yet", screen);
    }

    [Fact]
    public void A_member_of_a_paused_cluster_is_not_said_to_be_repaired()
    {
        V1KvCluster cluster = PageSamples.Healthy("demo");
        cluster.Status.Problems = [new() { Reason = "MemberDown" }];
        cluster.Status.Conditions =
        [
            new() { Type = "Degraded", Status = "True", Reason = "MemberDown" },
            new() { Type = "Paused", Status = "True" },
        ];

        Assert.Matches("(?s)MemberDown.*does nothing.*kubectl patch", StatusOf(cluster, DateTimeOffset.UtcNow));
    }

    [Fact]
    public void Broken_backups_come_first_and_the_recommendations_are_one_last_line()
    {
        V1KvCluster cluster = PageSamples.Healthy("demo");
        PageSamples.Set(cluster, "BackupReady", "False", "TooOld");

        string screen = StatusOf(cluster, DateTimeOffset.UtcNow);

        Assert.Matches(
            @"(?s)ready\n\n.*BackupMissing.*MEMBER.*\nProduction +lacks \d+ of [^\n]*--verbose lists\n$", screen);
        Assert.DoesNotContain("healthy", screen, Ordinal);
    }

    [Fact]
    public void The_missing_recommendations_are_listed_on_request_and_need_no_attention()
    {
        using var text = new StringWriter();
        var view = new ClusterView(JsonNode.Parse(KubernetesJson.Serialize(PageSamples.Healthy("demo")))!);
        var screen = new Screen(text, TextReader.Null, int.MaxValue, hasColor: false);

        Assert.True(new StatusScreen(screen, view, DateTimeOffset.UtcNow) { IsVerbose = true }.Write(null, null));
        Assert.Matches("(?s)Production +lacks:\n.* - the archive ", text.ToString());
    }

    [Fact]
    public void A_cluster_with_a_damaged_file_is_not_called_healthy()
    {
        V1KvCluster cluster = PageSamples.Healthy("demo");
        cluster.Status.Conditions = [new() { Type = "Ready", Status = "True" }];
        Assert.Contains("is healthy", StatusOf(cluster, DateTimeOffset.UtcNow), StringComparison.Ordinal);

        cluster.Status.Members![0].DamagedFile = "wal";

        Assert.Matches(@"^.* ready\s+Fault: FileDamaged", StatusOf(cluster, DateTimeOffset.UtcNow));
    }

    [Fact]
    public void A_standby_is_not_blamed_for_having_no_backups()
    {
        V1KvCluster cluster = PageSamples.Healthy("demo");
        (cluster.Spec.Standby, cluster.Status.Phase) = (new(), "Standby");
        cluster.Status.Conditions =
        [
            new() { Type = "BackupReady", Status = "Unknown", Reason = "Suspended" },
            new() { Type = "DeletionProtected", Status = "False", Reason = "PolicyMissing" },
        ];

        string status = StatusOf(cluster, DateTimeOffset.UtcNow);

        Assert.Contains("DeletionUnprotected", status, StringComparison.Ordinal);
        Assert.DoesNotContain("BackupUnconfirmed", status, StringComparison.Ordinal);
    }

    [Fact]
    public void Authentication_that_cannot_be_turned_on_is_a_fault()
    {
        V1KvCluster cluster = PageSamples.Healthy("demo");
        cluster.Spec.Auth = new() { Enabled = true };
        cluster.Status.Auth = new() { Message = "The Secret nope does not exist." };

        Assert.Matches("(?s)Fault: AuthenticationOff.*Secret nope", StatusOf(cluster, DateTimeOffset.UtcNow));
    }

    [Fact]
    public void Authentication_is_not_called_off_if_it_denies_the_operator()
    {
        V1KvCluster cluster = PageSamples.Healthy("demo");
        cluster.Spec.Auth = new() { Enabled = true };
        cluster.Status.Auth = new() { Message = "No member of the cluster demo serves the operator yet." };
        cluster.Status.Conditions =
        [
            new() { Type = "Available", Status = "True" },
            new() { Type = "Degraded", Status = "True", Reason = "AccessDenied" },
        ];

        Assert.DoesNotContain("AuthenticationOff", StatusOf(cluster, DateTimeOffset.UtcNow), Ordinal);
    }

    [Fact]
    public void The_status_fits_a_narrow_terminal_and_passes_on_no_control_code()
    {
        V1KvCluster cluster = PageSamples.WithoutQuorum(PageSamples.Healthy("demo"));
        (cluster.Status.Message, cluster.Status.Members![0].Role) = ("a\e]0;b\a", "\e[2J");
        cluster.Status.ObservedAt = DateTime.UtcNow.AddHours(-3.5);

        string screen = StatusOf(cluster, DateTimeOffset.UtcNow, width: 40);

        Assert.All(screen.Split('\n'), line => Assert.True(line.Length <= 40 && !line.Any(char.IsControl), line));
        Assert.Matches("(?s)Fault: QuorumLost.*This status is 3h old.*demo-2 +None +down 12m", screen);
    }

    [Fact]
    public void Every_documented_command_is_complete()
    {
        string[] commands = [.. DocCommand.All.Where(each => each.IsOfPlugin).Select(each => each.Text)];

        Assert.InRange(commands.Length, 20, 200);
        Assert.All(commands, command => Assert.Empty(new CommandTree(default).Parse(command.Split(' ')[2..]).Errors));
    }

    [Fact]
    public void A_cluster_that_no_operator_has_seen_has_a_fault()
    {
        V1KvCluster cluster = PageSamples.Healthy("demo");
        cluster.Status = new KvClusterStatus { ObservedGeneration = -1 };

        Assert.Matches("(?s)demo: Unknown, 0 of 3.*Fault: NoStatus", StatusOf(cluster, DateTimeOffset.UtcNow));
    }

    [Theory]
    [InlineData("ctl demo get -n x", "ctl demo -- get -n x")]
    [InlineData(
        "-n ctl ctl --secret=s demo --member m -w json get k",
        "-n ctl ctl --secret=s demo --member m -- -w json get k")]
    [InlineData("ctl demo -- put -- -k", "ctl demo -- put -- -k")]
    [InlineData("move-leader ctl ctl-1", "move-leader ctl ctl-1")]
    public void All_after_the_clusters_name_reaches_etcdctl(string typed, string parsed) =>
        Assert.Equal(parsed.Split(' '), StoreCommands.MarkEtcdctlArguments(typed.Split(' ')));

    [Fact]
    public void The_flag_history_of_top_is_still_accepted() =>
        Assert.Empty(new CommandTree(default).Parse(["top", "demo", "--history", "1000"]).Errors);

    [Fact]
    public void A_report_keeps_the_facts_and_drops_what_users_wrote()
    {
        const string Objects = """
            {"metadata":{"annotations":{"kubectl.kubernetes.io/last-applied-configuration":"planted",
               "kvoperator.io/recover":"before-deletion-of=planted,confirm=1"}},
             "containers":[{"image":"ours","args":["--name=kept"],"env":[{"name":"A","value":"planted"}]},
               {"image":"theirs","command":["planted"],"lifecycle":{"preStop":{"exec":{"command":["planted"]}}}}],
             "settings":{"lastValid":"planted","templates":[{"spec":"planted"}]},
             "archive":{"beforeDeletionOf":"planted"},
             "messages":["The cluster's archive has no deletion of the key 'it's planted'. Also kept.",
               "GET https://user:planted@store/bucket?sig=planted failed"]}
            """;
        const string Log = """
            {"level":"warn","msg":"kept","request":"key:planted","range":{"key":"planted"},"size":7,"size":7}
            {"level":"warn","msg":"cut off","request":"planted
            """;

        string kept = new Redaction("ours").OfObjects(JsonNode.Parse(Objects)!) + Redaction.OfLog(Log);

        Assert.DoesNotContain("planted", kept, Ordinal);
        Assert.Matches("(?s)--name=kept.*Also kept.*store/bucket.*\"msg\":\"kept\".*\"size\":7", kept);
    }

    [Theory]
    [InlineData("restore demo", "name one of --to, --before-deletion-of, --snapshot and --old-volumes")]
    [InlineData("recover demo --new-revision 1e9", "needs a whole number")]
    [InlineData("restore demo --old-volumes --yes", "the number of a recovery")]
    [InlineData("restore demo --to 2026-01-31T12:00:00", "a time with a zone")]
    [InlineData("restore demo --to latest --bucket-as-of yesterday", "--bucket-as-of needs an age")]
    [InlineData("restore demo --old-volumes 1 --bucket-as-of 2h", "reads no bucket")]
    [InlineData("undo demo --prefix / --to latest", "name a time or a revision")]
    [InlineData("top demo --separator ab", "one ASCII character")]
    [InlineData("hibernate", "argument 'cluster' missing")]
    [InlineData("status demo", "/nowhere: no such file")]
    public async Task A_mistake_is_named(string command, string message) => Assert.Contains(
        message,
        await new KubectlPlugin("/nowhere", "default")
            .ExpectAsync(1, "", ["--kubeconfig=/nowhere", .. command.Split(' ')]),
        Ordinal);

    [Fact]
    public async Task Kubectl_completes_commands_and_flags_with_the_printed_script()
    {
        using var folder = new Kv.Testing.TempDirectory();
        var start = new System.Diagnostics.ProcessStartInfo(
            "bash",
            [
                "-ec",
                """
                kubectl kv completion > "$0/kubectl_complete-kv"; chmod +x "$0/kubectl_complete-kv"; PATH+=:$0
                kubectl __complete kv res; kubectl __complete kv restore demo --in
                """,
                folder.Path,
            ]);
        foreach ((string name, string value) in new KubectlPlugin("/nowhere", "default").Variables)
            start.Environment[name] = value;

        Assert.Matches("(?s)^restart\t.*\nrestore\t.*\n--into\n", await Tool.RunAsync(start, TimeSpan.FromMinutes(1)));
    }
}
