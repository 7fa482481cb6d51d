using System.Diagnostics;
using Kv.Operator.Api;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.StatusPage;
using Kv.Testing;

namespace Kv.Operator.Tests.Plugin;

/// <summary>Runs a restore with a script in place of kubectl. The script logs what is created, and ends the command at
/// the step that would act.</summary>
public sealed class RestoreCommandTests
{
    private const string Field = "\"bucketAsOf\":\"2026-01-31T12:00:00Z\"";

    private const string Script = """
        #!/bin/sh
        case "$*" in
        *create*) tr -d ' \n' >> "$0.log"; grep -q KvRestore "$0.log" && echo '{"metadata":{"name":"r"}}';;
        *patch*) echo confirmed >> "$0.log"; exit 1;;
        *delete*) echo deleted >> "$0.log";;
        *kvrestores*) echo '{"status":{"phase":"AwaitingConfirmation","plan":{"id":"p"},"basis":{'"$BASIS"'}}}';;
        */demo*) echo '{"metadata":{"name":"demo"},"spec":{"storage":{},"archive":{"destination":{}}},"status":{}}';;
        *) exit 1;;
        esac
        """;

    [Theory]
    [InlineData("--yes", Field, $"\"from\":.*{Field}.*confirmed")]
    [InlineData("--yes", "", "}deleted.*the operator ignores --bucket-as-of")]
    [InlineData("--into=copy", "", $"\"fromSnapshot\":.*{Field}")]
    public async Task The_bucket_time_is_passed_on_and_a_plan_without_it_is_not_confirmed(
        string flag, string basis, string expected)
    {
        using var folder = new TempDirectory();
        await File.WriteAllTextAsync(folder["kubectl"], Script);
        File.SetUnixFileMode(folder["kubectl"], UnixFileMode.UserRead | UnixFileMode.UserExecute);
        var start = new ProcessStartInfo(
            Path.Combine(AppContext.BaseDirectory, "kubectl-kv"),
            ["restore", "demo", "--to=latest", "--bucket-as-of=2026-01-31T13:00:00+01:00", flag]);
        start.Environment["BASIS"] = basis;
        start.Environment["PATH"] = $"{folder.Path}:{start.Environment["PATH"]}";

        (_, _, string error) = await Tool.TryAsync(start, TimeSpan.FromMinutes(2));

        Assert.Matches($"(?s){expected}", await File.ReadAllTextAsync(folder["kubectl.log"]) + error);
    }

    [Theory]
    [InlineData("startedAt")]
    [InlineData("endedAt")]
    public async Task A_command_in_the_operators_message_gets_the_users_context(string field)
    {
        using var kubectl = new ScriptedKubectl("""
            case "$*" in
            *create*) echo '{"metadata":{"name":"r"}}';;
            *kvrestores*) cat restore; sed -i 's/startedAt/endedAt/; s/Run [^"]*/Ended./' restore;;
            */demo*) echo '{"metadata":{"name":"demo"},"spec":{"archive":{"destination":{}}},"status":{}}';;
            esac
            """);
        kubectl.Write("restore", $$"""{"status":{"{{field}}":"now","message":"Run kubectl delete kvr a -n b."} }""");

        (_, string output, string error) = await kubectl.RunPluginAsync("restore demo --to=latest --context=west");

        Assert.Contains("kubectl delete kvr a -n b --context=west.", output + error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(8L, "revisions 8 to 8\n")]
    [InlineData(null, "no moment\n")]
    public void A_restorable_range_without_a_first_second_shows_no_times(long? first, string expected)
    {
        DateTime now = DateTime.UtcNow;
        V1KvCluster cluster = PageSamples.Healthy("demo");
        cluster.Spec.Archive = new ArchiveSpec();
        cluster.Status.Archive = new() { Timeline = 1, Until = now, FromRevision = first, UntilRevision = 8 };

        Assert.Matches($"Restorable:? +{expected}", PluginTests.StatusOf(cluster, now));
    }
}
