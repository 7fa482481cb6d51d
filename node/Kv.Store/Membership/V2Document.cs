using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Kv.Store;

/// <summary>The parsed v2 store of a <c>.snap</c> file. See <see cref="V2StoreJson"/> for the layout.</summary>
/// <param name="Members">The members, sorted by ID.</param>
/// <param name="Version">The cluster version; empty if it was not set yet.</param>
public sealed record V2Document(
    IReadOnlyList<ClusterMember> Members, IReadOnlySet<ulong> Removed, string Version, V2Keys Keys)
{
    /// <summary>See <see cref="SurplusLearners"/>.</summary>
    public IReadOnlyList<ClusterMember> Surplus { get; init; } = [];

    /// <exception cref="JsonException">The JSON is not a valid v2 store.</exception>
    public static V2Document Read(ReadOnlySpan<byte> json) => MemberJson.Read(json, static document =>
    {
        if (!MemberJson.TryGet(document, "Root", out JsonElement root))
            throw new JsonException("it has no root");
        JsonElement? cluster = Find(root, "0");
        return new V2Document(
            [.. Children(cluster, "members").Select(ReadMember).OrderBy(static member => member.Id)],
            Children(cluster, "removed_members").Select(ReadId).ToHashSet(),
            Value(cluster, "version"),
            Find(root, "1") is { } clients ? V2Keys.Read(clients) : new V2Keys())
        {
            Surplus = Value(cluster, "surplus_learners") is { Length: > 0 } learners
                ? SurplusLearners.Decode(Encoding.UTF8.GetBytes(learners))
                : [],
        };
    });

    private static ClusterMember ReadMember(JsonProperty node)
    {
        ClusterMember raft = Decode(Value(node.Value, "raftAttributes"));
        ClusterMember reported = Decode(Value(node.Value, "attributes"));
        return raft with { Id = ReadId(node), Name = reported.Name, ClientUrls = reported.ClientUrls };
    }

    private static ClusterMember Decode(string json) =>
        MemberJson.Decode(Encoding.UTF8.GetBytes(json.Length > 0 ? json : "{}"), out _);

    private static ulong ReadId(JsonProperty node) =>
        ulong.TryParse(node.Name, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id)
            ? id
            : throw new JsonException($"\"{node.Name}\" is not the id of a member");

    private static string Value(JsonElement? parent, string name) =>
        parent is { } node && Find(node, name) is { } child && MemberJson.TryGet(child, "Value", out JsonElement value)
            ? value.GetString()!
            : "";

    private static JsonElement.ObjectEnumerator Children(JsonElement? parent, string name) =>
        parent is { } node && Find(node, name) is { } child
        && MemberJson.TryGet(child, "Children", out JsonElement children)
            ? children.EnumerateObject()
            : default;

    private static JsonElement? Find(JsonElement parent, string name) =>
        MemberJson.TryGet(parent, "Children", out JsonElement children)
        && MemberJson.TryGet(children, name, out JsonElement child)
            ? child
            : null;
}
