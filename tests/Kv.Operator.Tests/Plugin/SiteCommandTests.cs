using System.Diagnostics;
using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Plugin;

/// <summary>Runs a switchover with a script in place of kubectl. The script answers from its environment.</summary>
public sealed class SiteCommandTests
{
    private const string Script = """
        #!/bin/sh
        case "$*" in
        *patch*kvclusters*) touch "$0.patched";;
        *kvrestores*/*) echo "$RESTORE";;
        *kvrestores*) echo '{"items":['"$RESTORE"']}';;
        *--context=west*) echo '{"status":'"$WEST"'}';;
        *) echo '{"status":'"$EAST"'}';;
        esac
        """;

    private const string CalledOff = """
        {"metadata":{"name":"r"},"spec":{"cluster":"demo"},
         "status":{"phase":"Failed","endedAt":"now","unsealKey":"key","plan":{"sealRequest":"e1/0123abcd/hash"}}}
        """;

    private const string Serving = """{"clusterId":"e1"}""";
    private const string Sealed = """{"clusterId":"e1","seal":{"id":"0123abcd","step":"Sealed"}}""";

    [Theory]
    [InlineData(Sealed, """{"clusterId":"f2"}""", "has been promoted since")]
    [InlineData(Sealed, """{"recovery":{}}""", "has been promoted since")]
    [InlineData("""{"seal":{"id":"ffffffff","step":"Sealed"}}""", "{}", "unseal=force-ffffffff")]
    [InlineData("""{"seal":{"id":"ffffffff","step":"Sealed"}}""", Serving, "has been promoted since")]
    [InlineData("{}", Serving, "Name the source first")]
    [InlineData(Serving, """{"standby":{"sourceId":"f2"}}""", "Check --to-context")]
    [InlineData(Serving, """{"conditions":[{"type":"Following","status":"False","message":"No key."}]}""", "No key")]
    public async Task A_refusal_names_its_cause_and_changes_neither_cluster(string east, string west, string cause)
    {
        using var folder = new TempDirectory();
        await File.WriteAllTextAsync(folder["kubectl"], Script);
        File.SetUnixFileMode(folder["kubectl"], UnixFileMode.UserRead | UnixFileMode.UserExecute);
        var start = new ProcessStartInfo(
            Path.Combine(AppContext.BaseDirectory, "kubectl-kv"), ["switchover", "demo", "--to-context=west", "--yes"])
        {
            Environment = { ["EAST"] = east, ["WEST"] = west, ["RESTORE"] = CalledOff },
        };
        start.Environment["PATH"] = $"{folder.Path}:{start.Environment["PATH"]}";

        (int code, _, string error) = await Tool.TryAsync(start, TimeSpan.FromMinutes(2));

        Assert.Contains(cause, error, StringComparison.Ordinal);
        Assert.Equal(1, code);
        Assert.False(File.Exists(folder["kubectl.patched"]));
    }
}
