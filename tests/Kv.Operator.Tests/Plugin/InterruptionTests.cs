using static System.StringComparison;

namespace Kv.Operator.Tests.Plugin;

/// <summary>Interrupts <c>kubectl kv accept</c> while it pauses a cluster, and again while it resumes the cluster.
/// </summary>
public sealed class InterruptionTests
{
    private const string Accept = "accept demo demo-0 --yes";

    [Theory]
    [InlineData("TERM", "TERM")]
    [InlineData("HUP", "HUP")]
    [InlineData("INT", "TERM")]
    public async Task A_repeated_signal_does_not_stop_the_cleanup(string first, string second)
    {
        // The pause lets a wrong plugin die before the script ends. A right one passes with any length of it.
        using ScriptedKubectl kubectl = Signalling(first, $"kill -{second} $PPID; sleep 0.5; touch resumed");

        (int code, _, string error) = await kubectl.RunPluginAsync(Accept);

        Assert.Equal(130, code);
        Assert.StartsWith("Interrupted.", error, Ordinal);
        Assert.True(kubectl.Has("resumed"));
    }

    [Theory]
    [InlineData("TERM")]
    [InlineData("INT")]
    public async Task A_cleanup_is_repeated_if_a_signal_has_ended_its_kubectl(string signal)
    {
        using ScriptedKubectl kubectl =
            Signalling("TERM", $"[ -e tried ] || {{ touch tried; kill -{signal} $$; }}; touch resumed");

        (int code, _, _) = await kubectl.RunPluginAsync(Accept);

        Assert.Equal((130, true), (code, kubectl.Has("resumed")));
    }

    [Fact]
    public async Task A_later_Ctrl_C_ends_a_cleanup_that_hangs()
    {
        using ScriptedKubectl kubectl =
            Signalling("INT", "for each in $(seq 600); do kill -INT $PPID || exit; sleep 0.2; done");

        (int code, _, string error) = await kubectl.RunPluginAsync(Accept);

        Assert.Equal((130, ""), (code, error));
    }

    private static ScriptedKubectl Signalling(string first, string whileResuming) => new($$"""
        case "$*" in
          *'"paused":true'*) kill -{{first}} $PPID; exec sleep 120 ;;
          *'"paused":false'*) {{whileResuming}} ;;
          *pods*) echo '{ "items": [ { "metadata": { "name": "demo-0" } } ] }' ;;
          *) echo '{ "metadata": { "name": "demo", "namespace": "data" }, "spec": {}, "status": {} }' ;;
        esac
        """);
}
