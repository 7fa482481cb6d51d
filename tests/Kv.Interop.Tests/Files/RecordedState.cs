using System.Text.Json;

namespace Kv.Interop.Tests.Files;

/// <summary>The state reported by the etcd that wrote a fixture; see the README in <c>tests/fixtures/files</c>.
/// </summary>
public sealed class RecordedState(JsonElement fields)
{
    /// <summary>The revisions at which HashKV was recorded, including 0.</summary>
    public IReadOnlyList<long> Hashes => [0, .. ComparedHashes().Select(hash => Number(hash, "revision"))];

    public IReadOnlyList<long> Dumps => [.. Items("dumps").Select(dump => Number(dump, "revision"))];

    public long Revision => Number(fields, "revision");

    public bool AuthEnabled =>
        fields.TryGetProperty("auth", out JsonElement auth) && auth.GetProperty("enabled").GetBoolean();

    public NodeStateDump Picture()
    {
        var stateDump = new NodeStateDump();
        stateDump.AddRevision(Revision);
        AddHash(stateDump, fields.GetProperty("hashkv_rev0"));
        foreach (JsonElement hash in ComparedHashes())
            AddHash(stateDump, hash);
        foreach (JsonElement dump in Items("dumps"))
            AddDump(stateDump, dump);
        foreach (JsonElement lease in Items("leases"))
            stateDump.AddLease(Number(lease, "id"), Number(lease, "granted_ttl"), Texts(lease, "keys"));
        foreach (JsonElement user in Items("users"))
            stateDump.AddUser(Text(user, "name"), Texts(user, "roles"));
        foreach (JsonElement role in Items("roles"))
            AddRole(stateDump, role);
        foreach (JsonElement member in Items("members"))
            AddMember(stateDump, member);
        foreach (JsonElement alarm in Items("alarms"))
            stateDump.AddAlarm(Id(alarm, "member_id"), Text(alarm, "alarm"));
        return stateDump;
    }

    // etcd 3.4 rejects HashKV at the compacted revision.
    private IEnumerable<JsonElement> ComparedHashes()
    {
        long compacted = Number(fields, "compact_revision");
        return Items("hashkv").Where(
            hash => Number(hash, "revision") != compacted || !hash.TryGetProperty("error", out _));
    }

    private static void AddHash(NodeStateDump dump, JsonElement hash)
    {
        if (hash.TryGetProperty("error", out JsonElement error))
            dump.AddHashError(Number(hash, "revision"), error.GetString()!);
        else
            dump.AddHash(Number(hash, "revision"), Number(hash, "hash"), Number(hash, "compact_revision"));
    }

    private static void AddDump(NodeStateDump stateDump, JsonElement dump)
    {
        foreach (JsonElement kv in dump.GetProperty("kvs").EnumerateArray())
        {
            string value = kv.TryGetProperty("value", out JsonElement bytes)
                ? NodeStateDump.ValueText(bytes.GetBytesFromBase64())
                : NodeStateDump.LongValueText((int)Number(kv, "value_len"), Text(kv, "value_sha256"));
            stateDump.AddKey(
                Number(dump, "revision"),
                Text(kv, "key"),
                value,
                Number(kv, "create_revision"),
                Number(kv, "mod_revision"),
                Number(kv, "version"),
                Number(kv, "lease"));
        }
    }

    private static void AddRole(NodeStateDump dump, JsonElement role)
    {
        string name = Text(role, "name");
        IEnumerable<string> permissions = role.GetProperty("perms").EnumerateArray().Select(permission =>
            NodeStateDump.PermissionText(
                Text(permission, "permType", "READ"),
                Text(permission, "key", ""),
                Text(permission, "range_end", "")));
        dump.AddRole(name, name == "root" ? [] : permissions);
    }

    private static void AddMember(NodeStateDump dump, JsonElement member) => dump.AddMember(
        Id(member, "ID"),
        Text(member, "name", ""),
        Texts(member, "peerURLs"),
        Texts(member, "clientURLs"));

    private JsonElement.ArrayEnumerator Items(string name) =>
        fields.TryGetProperty(name, out JsonElement items) ? items.EnumerateArray() : default;

    private static ulong Id(JsonElement element, string name) =>
        element.GetProperty(name).GetProperty("dec").GetUInt64();

    private static long Number(JsonElement element, string name) => element.GetProperty(name).GetInt64();

    private static string Text(JsonElement element, string name, string? otherwise = null) =>
        element.TryGetProperty(name, out JsonElement value)
            ? value.GetString()!
            : otherwise ?? throw new InvalidDataException($"The recording lacks {name}.");

    private static IEnumerable<string> Texts(JsonElement element, string name) =>
        element.TryGetProperty(name, out JsonElement items)
            ? items.EnumerateArray().Select(item => item.GetString()!)
            : [];
}
