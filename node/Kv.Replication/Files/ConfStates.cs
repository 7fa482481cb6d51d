using System.Text.Json;
using Kv.Files.Log;
using Kv.Raft;
using Kv.Store;

namespace Kv.Replication;

/// <summary>Reads and writes Raft's membership in its three stored forms: raftpb in the WAL, JSON in the database file,
/// and ConfChange entries.</summary>
public static class ConfStates
{
    /// <summary>The ConfState's key in the "meta" bucket.</summary>
    public static ReadOnlySpan<byte> Key => "confState"u8;

    /// <summary>Returns the membership at the database file's applied index. The file's own ConfState is used unless it
    /// is missing (etcd 3.4) or left over from before a snapshot restore. The fallback is the WAL or, if that is also
    /// from etcd 3.4, the member list.</summary>
    /// <exception cref="Kv.Files.CorruptDataException">The stored membership is corrupt.</exception>
    public static ConfState AtApplied(
        LogContents contents, IReadOnlyList<Entry> entries, Backend backend, ulong applied)
    {
        using var store = StoreSnapshot.Begin(backend);
        if (FindStored(store) is { } stored)
            return stored;
        if (contents.From is { Index: > 0, ConfState: null })
            return Listed(store);

        ConfState conf = contents.From.ConfState is { } logged ? FromLog(logged) : ConfState.Empty;
        return After(conf, entries.Where(entry => entry.Index <= applied));
    }

    /// <summary>Returns the membership after the ConfChanges among the entries are applied.</summary>
    public static ConfState After(ConfState conf, IEnumerable<Entry> entries)
    {
        foreach (Entry entry in entries)
        {
            if (entry.Type != EntryType.Normal && ConfChangeCodec.TryDecode(entry, out ConfChangeV2? change))
                conf = ConfChanger.TryApply(conf, change, out ConfState? next) ? next : conf;
        }

        return conf;
    }

    /// <summary>Returns the membership of a store that will be sent to another member.</summary>
    /// <exception cref="Kv.Files.CorruptDataException">The stored membership is corrupt.</exception>
    public static ConfState Of(StoreSnapshot store) => FindStored(store) ?? Listed(store);

    /// <summary>Returns the database file's ConfState, or null if it has none. It may be left over from a former
    /// cluster.</summary>
    /// <exception cref="Kv.Files.CorruptDataException">The row is corrupt.</exception>
    public static ConfState? Stored(StoreSnapshot store) =>
        store.TryGet(StoreBucket.Meta, Key, out byte[] json) ? Parse(store.Path, json) : null;

    /// <summary>Derives the membership from the <c>members</c> bucket.</summary>
    public static ConfState Listed(StoreSnapshot store) => OfMembers(store.Members.Members);

    /// <summary>Whether both have the same voters and the same learners.</summary>
    public static bool HaveSameMembers(ConfState one, ConfState other) =>
        one.Voters.SequenceEqual(other.Voters) && one.Learners.SequenceEqual(other.Learners);

    public static ConfState FromLog(LogConfState logged) => new(
        ToIds(logged.Voters),
        ToIds(logged.Learners),
        ToIds(logged.VotersOutgoing),
        ToIds(logged.LearnersNext),
        logged.AutoLeave);

    public static LogConfState ToLog(ConfState conf) => new(
        ToNumbers(conf.Voters),
        ToNumbers(conf.Learners),
        ToNumbers(conf.VotersOutgoing),
        ToNumbers(conf.LearnersNext),
        conf.AutoLeave);

    /// <summary>Encodes the ConfState as etcd does, omitting empty lists: <c>{"voters":[1],"auto_leave":false}</c>.
    /// </summary>
    public static byte[] ToJson(ConfState conf)
    {
        using var stream = new MemoryStream();
        using (var writer = new Utf8JsonWriter(stream))
        {
            writer.WriteStartObject();
            WriteIds(writer, "voters", conf.Voters);
            WriteIds(writer, "learners", conf.Learners);
            WriteIds(writer, "voters_outgoing", conf.VotersOutgoing);
            WriteIds(writer, "learners_next", conf.LearnersNext);
            writer.WriteBoolean("auto_leave", conf.AutoLeave);
            writer.WriteEndObject();
        }

        return stream.ToArray();
    }

    // Returns null if the stored ConfState is missing or stale. etcdutl's restore rewrites the member list but not the
    // ConfState, which etcd reads only for migration.
    private static ConfState? FindStored(StoreSnapshot store)
    {
        return Stored(store) is { } stored &&
            (stored.IsJoint || HaveSameMembers(stored, Listed(store))) ? stored : null;
    }

    private static ConfState OfMembers(IEnumerable<ClusterMember> members) => ConfState.Empty with
    {
        Voters = [.. members.Where(each => !each.IsLearner).Select(each => new NodeId(each.Id)).Order()],
        Learners = [.. members.Where(each => each.IsLearner).Select(each => new NodeId(each.Id)).Order()],
    };

    private static ConfState Parse(string path, byte[] json)
    {
        try
        {
            ConfState conf = MemberJson.Read(json, Parse);
            return conf.Voters.Count > 0
                ? conf
                : throw DamagedRow.Of(path, StoreBucket.Meta, Key, "the stored membership has no voter");
        }
        catch (JsonException fault)
        {
            throw DamagedRow.Of(path, StoreBucket.Meta, Key, $"cannot parse the stored membership: {fault.Message}");
        }
    }

    private static ConfState Parse(JsonElement root) => new(
        ReadIds(root, "voters"),
        ReadIds(root, "learners"),
        ReadIds(root, "voters_outgoing"),
        ReadIds(root, "learners_next"),
        MemberJson.TryGet(root, "auto_leave", out JsonElement autoLeave) && autoLeave.GetBoolean());

    // The file may list the IDs in any order, but Raft needs them sorted.
    private static NodeId[] ReadIds(JsonElement root, string name) =>
        MemberJson.TryGet(root, name, out JsonElement list)
            ? [.. list.EnumerateArray().Select(id => new NodeId(id.GetUInt64())).Order()]
            : [];

    private static void WriteIds(Utf8JsonWriter writer, string name, IReadOnlyList<NodeId> ids)
    {
        if (ids.Count == 0)
            return;
        writer.WriteStartArray(name);
        foreach (NodeId id in ids)
            writer.WriteNumberValue(id.Value);
        writer.WriteEndArray();
    }

    private static NodeId[] ToIds(ulong[] numbers) => [.. numbers.Select(number => new NodeId(number)).Order()];

    private static ulong[] ToNumbers(IReadOnlyList<NodeId> ids) => [.. ids.Select(id => id.Value)];
}
