using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Wire;

/// <summary>Replays the recorded requests against the JSON gateway.</summary>
public sealed class GatewayReplayTests
{
    private const int Minor35 = 5;

    [Fact]
    public Task Our_gateway_answers_as_that_of_3_7_1_did() =>
        ReplayAsync(NodeProgram.Ours, new GatewayRules(isOurs: true), overlay: null, "1149 compared, 0 left out");

    /// <summary>Validates the replay against etcd.</summary>
    [Fact]
    [OutsideGate(OutsideGateAttribute.TestsTheHarness)]
    public Task The_etcd_gateway_matches_its_own_recording() =>
        ReplayAsync(NodeProgram.Etcd35, new GatewayRules(isOurs: false), "api-diff-3.5.30.jsonl", """
            1148 compared, 1 left out
            1: the server that was recorded died of it, and is started again
            """);

    private static async Task ReplayAsync(
        NodeProgram program, GatewayRules rules, string? overlay, string compared)
    {
        using var folder = new TempDirectory();
        var settings = new NodeSettings(folder["m1"])
        {
            AdvertisedClientAddress = Placeholders.ClientAddress,
            AdvertisedPeerAddress = Placeholders.PeerAddress,
            Extra = ["--bcrypt-cost", "4"],
        };
        using var replay = new GatewayReplay(program, settings, rules, new Placeholders(Minor35));
        ReplayReport report = await replay.RunAsync(RecordedExchange.ReadAll(overlay));
        report.MustBeClean(program.Name, compared);
    }
}
