using Microsoft.Extensions.Logging;

namespace Kv.Server.Configuration;

/// <summary>A feature that can be turned on or off. Alpha features are normally off by default, and beta features on.
/// </summary>
public sealed record FeatureGate(string Name, string Stage, bool IsOn);

/// <summary>etcd's feature gates. All of them are recognized, so that etcd configurations are accepted, and metrics
/// show them as configured. A gate has an effect only if a component reads it. Unlike in etcd, the corruption checks
/// are on by default: they cost one key scan at startup and nothing between compactions.</summary>
public sealed record FeatureGates(IReadOnlyList<FeatureGate> All)
{
    public const string CompactHashCheck = "CompactHashCheck";
    public const string InitialCorruptCheck = "InitialCorruptCheck";

    private const string Name = "feature-gates";
    private const string Alpha = "ALPHA";
    private const string Beta = "BETA";

    private static readonly FeatureGate[] Defaults =
    [
        new("AllAlpha", Alpha, IsOn: false),
        new("AllBeta", Beta, IsOn: false),
        new(CompactHashCheck, Alpha, IsOn: true),
        new("FastLeaseKeepAlive", Beta, IsOn: true),
        new(InitialCorruptCheck, Alpha, IsOn: true),
        new("LeaseCheckpoint", Alpha, IsOn: false),
        new("LeaseCheckpointPersist", Alpha, IsOn: false),
        new("PriorityRequest", Alpha, IsOn: false),
        new("SetMemberLocalAddr", Alpha, IsOn: false),
        new("StopGRPCServiceOnDefrag", Alpha, IsOn: false),
        new("TxnModeWriteWithSharedBuffer", Beta, IsOn: true),
    ];

    // In etcd 3.5, each of these gates was a separate flag.
    private static readonly (string Flag, string Authorizer)[] Former =
    [
        ("experimental-compact-hash-check-enabled", CompactHashCheck),
        ("experimental-enable-lease-checkpoint", "LeaseCheckpoint"),
        ("experimental-enable-lease-checkpoint-persist", "LeaseCheckpointPersist"),
        ("experimental-initial-corrupt-check", InitialCorruptCheck),
        ("experimental-set-member-localaddr", "SetMemberLocalAddr"),
        ("experimental-stop-grpc-service-on-defrag", "StopGRPCServiceOnDefrag"),
        ("experimental-txn-mode-write-with-shared-buffer", "TxnModeWriteWithSharedBuffer"),
    ];

    // Gates that have no effect in kv-node.
    private static readonly (string Authorizer, string Reason)[] WithoutEffect =
    [
        ("FastLeaseKeepAlive", "lease renewals always use the fast path"),
        ("LeaseCheckpoint", "the remaining TTL of long leases is always replicated"),
        ("LeaseCheckpointPersist", "the remaining TTL of long leases is always persisted"),
        ("PriorityRequest", "lease revocations are always exempt from the limit on requests in flight"),
        ("SetMemberLocalAddr", "the operating system chooses the source address of peer connections"),
        ("StopGRPCServiceOnDefrag", "a member keeps serving requests during defragmentation"),
        ("TxnModeWriteWithSharedBuffer", "kv-node has no shared transaction buffer"),
    ];

    public bool IsOn(string name) => All.Single(gate => gate.Name == name).IsOn;

    internal static FeatureGates Read(Settings settings)
    {
        string text = settings.Text(Name);
        var faults = new List<string>();
        FeatureGates gates = Read(text, faults);
        settings.AddFaults(Name, faults);
        foreach ((string flag, string gate) in Former.Where(pair => settings.IsGiven(pair.Flag)))
        {
            bool isOn = settings.Switch(flag);
            bool isOverridden = text.Split([',', '='], StringSplitOptions.TrimEntries).Contains(gate);
            string successor = $"{Name}={gate}" + (isOverridden ? "" : $"={settings.Text(flag)}");
            settings.Notices.Add(FlagNotices.Renamed(flag, successor, isOverridden));
            if (isOverridden)
                continue;
            gates = new FeatureGates(
                [.. gates.All.Select(each => each.Name == gate ? each with { IsOn = isOn } : each)]);
        }

        AddNotices(gates, settings.Notices);
        return gates;
    }

    private static void AddNotices(FeatureGates gates, List<ConfigurationNotice> notices)
    {
        foreach ((string name, string reason) in WithoutEffect)
        {
            if (gates.IsOn(name) != Defaults.Single(gate => gate.Name == name).IsOn)
            {
                notices.Add(new(
                    LogLevel.Warning,
                    $"feature gate \"{name}\" has no effect",
                    "reason",
                    reason));
            }
        }
    }

    /// <summary>Parses <c>A=true,B=false</c>. AllAlpha and AllBeta apply to the gates that are not set individually.
    /// </summary>
    internal static FeatureGates Read(string text, List<string> faults)
    {
        var given = new Dictionary<string, bool>(StringComparer.Ordinal);
        foreach (string pair in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            (string name, string? value) =
                pair.Split('=', 2) is [var left, var right] ? (left.Trim(), right.Trim()) : (pair, null);
            if (!Defaults.Any(gate => gate.Name == name))
                faults.Add($"invalid value \"{text}\" for flag -feature-gates: unrecognized feature gate: {name}");
            else if (value is null)
                faults.Add($"invalid value \"{text}\" for flag -feature-gates: missing bool value for {name}");
            else if (!FlagText.TryParseSwitch(value, out bool isOn))
                faults.Add($"invalid value \"{text}\" for flag -feature-gates: invalid value of {name}: {value}");
            else
                given[name] = isOn;
        }

        return new FeatureGates([.. Defaults.Select(gate => gate with { IsOn = Choose(gate, given) })]);
    }

    private static bool Choose(FeatureGate gate, Dictionary<string, bool> given)
    {
        string group = gate.Stage == Alpha ? "AllAlpha" : "AllBeta";
        return given.TryGetValue(gate.Name, out bool own) ? own
            : given.TryGetValue(group, out bool all) ? all
            : gate.IsOn;
    }
}
