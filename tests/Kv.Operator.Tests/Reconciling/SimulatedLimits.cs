using System.Globalization;
using k8s.Models;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Compares the members' data with the memory limit and the quota in their pods.</summary>
internal sealed class SimulatedLimits(MemoryApi api, SimulatedMembers members)
{
    private const string QuotaFlag = "--quota-backend-bytes=";

    /// <summary>A member with a lower limit starts, and rejects writes.</summary>
    public long MemoryBytes { get; set; }

    /// <summary>The size of each database; null for a tiny one.</summary>
    public long? DatabaseBytes { get; set; }

    /// <summary>A member above its quota raises an alarm that stops all writes. A full memory stops only its own.
    /// </summary>
    public bool TakesWrites
    {
        get
        {
            string[] running = [.. members.Members.Select(SimulatedMembers.HostOf).Where(members.IsUp)];
            return members.HasQuorum() && members.Alarms.Count == 0 && !running.Any(IsAboveQuota) &&
                !running.All(IsMemoryFull);
        }
    }

    /// <summary>Offers a write to each member.</summary>
    public void TryWrite()
    {
        foreach (var member in members.Members.Where(_ => members.HasQuorum()))
        {
            string host = SimulatedMembers.HostOf(member);
            var alarm = new ObservedAlarm(member.Id, AlarmKind.NoSpace);
            if (members.IsUp(host) && IsAboveQuota(host) && !members.Alarms.Contains(alarm))
                members.Alarms.Add(alarm);
        }
    }

    public bool IsMemoryFull(string member) => MemoryBytes > 0 &&
        ObservedStateReader.BytesOf(NodeOf(member)?.Resources?.Limits, "memory") is > 0 and var limit &&
        limit < MemoryBytes;

    private bool IsAboveQuota(string member) =>
        NodeOf(member)?.Args.Single(flag => flag.StartsWith(QuotaFlag, StringComparison.Ordinal)) is { } quota &&
        long.Parse(quota[QuotaFlag.Length..], CultureInfo.InvariantCulture) <= DatabaseBytes;

    private V1Container? NodeOf(string member) =>
        api.All<V1Pod>().FirstOrDefault(pod => pod.Name() == member)?.Spec.Containers[0];
}
