using k8s.Models;
using Kv.Operator.Api;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>The keys in volumes and snapshot files, and a client that writes and reads them. Keys move only as in real
/// nodes: between running members with a quorum, into a snapshot, and out of one in a restore.</summary>
internal sealed class SimulatedKeys(Harness world, SnapshotHarness backups)
{
    private readonly Dictionary<string, int[]> _byClaimUid = [];
    private readonly Dictionary<string, int[]> _byFile = [];
    private int[] _replicated = [];
    private int _nextKey;

    /// <summary>The keys that the client expects from the current cluster.</summary>
    public List<int> Acknowledged { get; } = [];

    public bool IsWriting { get; set; } = true;

    public int[] OnVolumeOf(string member) => _byClaimUid.GetValueOrDefault(world.ClaimOf(member)?.Uid() ?? "", []);

    public void OnClaimRestored(string oldUid, string newUid)
    {
        if (_byClaimUid.TryGetValue(oldUid, out int[]? keys))
            _byClaimUid[newUid] = keys;
    }

    public void Tick()
    {
        foreach (string file in backups.Kept.Keys)
            _byFile.TryAdd(file, _replicated);
        if (!world.Members.HasQuorum())
            return;

        string[] running = [.. world.Members.Members.Select(SimulatedMembers.HostOf).Where(world.Members.IsUp)];
        V1Pod[] pods = [.. world.Api.All<V1Pod>().Where(pod => running.Contains(pod.Name()))];
        foreach (V1Pod pod in pods)
            _byClaimUid.TryAdd(world.ClaimOf(pod.Name())!.Uid(), RestoredBy(pod));
        _replicated = running.Where(world.Members.IsVoter).Select(OnVolumeOf).MaxBy(keys => keys.Length)!;
        if (pods.Any(pod => pod.GetLabel(Names.Serving) == "true"))
        {
            Assert.True(Acknowledged.SequenceEqual(_replicated), $"Acknowledged keys are missing.\n{world.Tell()}");
            if (IsWriting)
            {
                Acknowledged.Add(++_nextKey);
                _replicated = [.. _replicated, _nextKey];
            }
        }

        foreach (string member in running)
            _byClaimUid[world.ClaimOf(member)!.Uid()] = _replicated;
    }

    private int[] RestoredBy(V1Pod pod)
    {
        IEnumerable<string> arguments = (pod.Spec.InitContainers ?? []).SelectMany(step => step.Args ?? []);
        string? file = arguments.Select(each => each.Split('=')[^1]).FirstOrDefault(backups.Kept.ContainsKey);
        return file is null ? [] : _byFile[file];
    }
}
