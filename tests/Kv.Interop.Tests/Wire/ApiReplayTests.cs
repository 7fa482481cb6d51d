using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Wire;

/// <summary>Replays over a thousand recorded requests and compares the responses with etcd's.</summary>
public sealed class ApiReplayTests
{
    private const int Minor35 = 5;

    [Fact]
    public async Task KvNode_answers_as_3_7_1_did()
    {
        // kv-node keeps the cluster version at 3.5, which changes the allowed downgrade targets.
        var rules = new ApiRules(authEnforced: true, clusterVersionHeld: true);
        await ReplayAsync(NodeProgram.Ours, rules, overlay: null, """
            1115 compared, 34 left out
            23: a body that only the JSON gateway's reader takes, or its refusal
            11: a path that only the JSON gateway has
            """);
    }

    /// <summary>Validates the replay against etcd.</summary>
    [Fact]
    [OutsideGate(OutsideGateAttribute.TestsTheHarness)]
    public async Task Etcd_matches_its_own_recording()
    {
        var rules = new ApiRules(authEnforced: true, clusterVersionHeld: false);
        await ReplayAsync(NodeProgram.Etcd35, rules, "api-diff-3.5.30.jsonl", """
            1114 compared, 35 left out
            23: a body that only the JSON gateway's reader takes, or its refusal
            11: a path that only the JSON gateway has
            1: the server that was recorded died of it, and is started again
            """);
    }

    /// <summary>Validates against etcd the subset that is replayed with authentication off.</summary>
    [Fact]
    [OutsideGate(OutsideGateAttribute.TestsTheHarness)]
    public async Task Etcd_matches_its_own_recording_with_authentication_off()
    {
        var rules = new ApiRules(authEnforced: false, clusterVersionHeld: false);
        await ReplayAsync(NodeProgram.Etcd35, rules, "api-diff-3.5.30.jsonl", """
            875 compared, 274 left out
            239: authentication stays off
            23: a body that only the JSON gateway's reader takes, or its refusal
            11: a path that only the JSON gateway has
            1: the server that was recorded died of it, and is started again
            """);
    }

    private static async Task ReplayAsync(NodeProgram program, ApiRules rules, string? overlay, string compared)
    {
        using var folder = new TempDirectory();
        var settings = new NodeSettings(folder["m1"])
        {
            AdvertisedClientAddress = Placeholders.ClientAddress,
            AdvertisedPeerAddress = Placeholders.PeerAddress,
            Extra = ["--bcrypt-cost", "4"],
        };
        var replay = new ApiReplay(program, settings, rules, new Placeholders(Minor35));
        ReplayReport report = await replay.RunAsync(RecordedExchange.ReadAll(overlay));
        report.MustBeClean(program.Name, compared);
    }
}
