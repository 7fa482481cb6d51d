using System.Text.Json;

namespace Kv.Store;

/// <summary>Learners whose entry was committed although the limit was reached. They are not members.
/// <para>etcd commits such an entry, and each member then judges it by its own <c>--max-learners</c>; so did the first
/// release of kv-node. The log does not record the verdict. With the default limit the learner was refused, and its id
/// never appears again. With a higher limit it was accepted, and may be promoted later. A promotion therefore makes a
/// surplus learner a voter, and all members count the same quorum in both cases.</para>
/// <para>Stored as a JSON array of members, in one row of the bucket <c>cluster</c> and in one node of the
/// <c>.snap</c> file. etcd ignores both.</para></summary>
internal static class SurplusLearners
{
    // A client that retries a refused request adds one with each attempt.
    private const int UnstartedMax = 256;

    private static ReadOnlySpan<byte> Key => "surplusLearners"u8;

    public static ClusterMember? Find(MemberList list, ulong id) => list.Surplus.FirstOrDefault(each => each.Id == id);

    /// <summary>Adds a learner, or replaces the one with the same id.</summary>
    public static MemberList With(MemberList list, ClusterMember learner)
    {
        List<ClusterMember> all = [.. Except(list, learner.Id), learner];
        if (all.Count(static each => !each.IsStarted) > UnstartedMax)
            all.RemoveAt(all.FindIndex(static each => !each.IsStarted));
        return list with { Surplus = all };
    }

    public static ClusterMember[] Except(MemberList list, ulong id) => [.. list.Surplus.Where(each => each.Id != id)];

    /// <exception cref="Kv.Files.CorruptDataException">The row is damaged.</exception>
    public static ClusterMember[] Read(IBucketReader from)
    {
        if (!from.TryGet(StoreBucket.Cluster, Key, out byte[] stored))
            return [];
        try
        {
            return Decode(stored);
        }
        catch (JsonException fault)
        {
            throw from.Damage(StoreBucket.Cluster, Key, $"the value is not a list of members: {fault.Message}");
        }
    }

    public static void Write(Backend backend, IReadOnlyList<ClusterMember> learners)
    {
        if (learners.Count == 0)
            backend.Delete(StoreBucket.Cluster, Key);
        else
            backend.Put(StoreBucket.Cluster, Key, Encode(learners));
    }

    public static byte[] Encode(IReadOnlyList<ClusterMember> learners) => MemberJson.Write(writer =>
    {
        writer.WriteStartArray();
        foreach (ClusterMember learner in learners)
            writer.WriteRawValue(MemberJson.Encode(learner));
        writer.WriteEndArray();
    });

    /// <exception cref="JsonException">The bytes are not a list of members.</exception>
    public static ClusterMember[] Decode(ReadOnlySpan<byte> json) =>
        MemberJson.Read(json, static root => root.EnumerateArray().Select(MemberJson.Decode).ToArray());
}
