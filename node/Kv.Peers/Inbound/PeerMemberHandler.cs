using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Kv.Grpc;
using Kv.Primitives;
using Kv.Raft;
using Kv.Store;
using Microsoft.AspNetCore.Http;

namespace Kv.Peers.Inbound;

/// <summary>Handles non-Raft peer requests, such as the member list and the store hash.</summary>
internal sealed class PeerMemberHandler(IPeerMember member, TimeProvider time)
{
    public const string PromotePrefix = "/members/promote/";

    private const string Json = "application/json";
    private const int BodyBytesMax = 64 * 1024;

    public PlainResponse List(PlainHttpCall call) =>
        HttpMethods.IsGet(call.Method) ? WithCluster(Members(member.Members)) : PlainResponse.OnlyGet();

    public async ValueTask<PlainResponse> PromoteAsync(PlainHttpCall call)
    {
        if (!HttpMethods.IsPost(call.Method))
            return PeerHttpHandler.OnlyPost();
        string text = call.Path[PromotePrefix.Length..];
        if (!ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong id))
        {
            return WithCluster(
                PlainResponse.Refuse(StatusCodes.Status404NotFound, $"member {text} not found in cluster"));
        }

        string token = call.RequestHeaders.Authorization.ToString();
        PeerResult<IReadOnlyList<ClusterMember>> answer =
            await member.PromoteAsync(new NodeId(id), token, call.CancellationToken);
        return WithCluster(answer.IsRefused ? Refuse(answer) : Members(answer.Value!));
    }

    public async ValueTask<PlainResponse> HashAsync(PlainHttpCall call)
    {
        if (!HttpMethods.IsGet(call.Method))
            return PlainResponse.OnlyGet();
        string cluster = call.RequestHeaders[PeerHeaders.ClusterId].ToString();
        if (cluster.Length > 0 && cluster != PeerHeaders.ToText(member.ClusterId))
            return PlainResponse.Refuse(StatusCodes.Status412PreconditionFailed, PeerHeaders.ClusterMismatch);
        byte[]? body = await call.ReadBodyAsync(BodyBytesMax);
        if (body is null || !TryReadHashRequest(body, out long revision, out HashSource source))
            return PlainResponse.Refuse(StatusCodes.Status400BadRequest, "error unmarshalling request");

        PeerResult<PeerHash> answer = await member.HashAsync(revision, source, call.CancellationToken);
        return answer.IsRefused
            ? Refuse(answer)
            : WithCluster(PlainResponse.Of(StatusCodes.Status200OK, Json, ToJson(answer.Value)));
    }

    public async ValueTask<PlainResponse> IsDowngradeEnabledAsync(PlainHttpCall call)
    {
        if (!HttpMethods.IsGet(call.Method))
            return PlainResponse.OnlyGet();
        PeerResult<bool> answer = await member.IsDowngradeEnabledAsync(call.CancellationToken);
        return WithCluster(answer.IsRefused
            ? Refuse(answer)
            : PlainResponse.Of(StatusCodes.Status200OK, "text/plain", answer.Value ? "true" : "false"));
    }

    public PlainResponse Version(PlainHttpCall call)
    {
        if (!HttpMethods.IsGet(call.Method))
            return PlainResponse.OnlyGet();
        PlainResponse answer = member.Versions.ToResponse();
        return call.RequestHeaders.ContainsKey(PeerHeaders.LearnerLimit)
            ? answer.With(PeerHeaders.LearnerLimit, "entry")
            : answer;
    }

    /// <summary>Accepts any HTTP method.</summary>
    public PlainResponse Probe()
    {
        string now = time.GetUtcNow().UtcDateTime.ToString(
            "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK", CultureInfo.InvariantCulture);
        return PlainResponse.Of(
            StatusCodes.Status200OK, PlainResponse.Text, $$"""{"OK":true,"Now":"{{now}}"}""" + "\n");
    }

    private static PlainResponse Members(IReadOnlyList<ClusterMember> members)
    {
        var text = new StringBuilder("[");
        foreach (ClusterMember each in members.OrderBy(each => each.Id))
        {
            if (text.Length > 1)
                text.Append(',');
            text.Append(Encoding.UTF8.GetString(MemberJson.Encode(each)));
        }

        return PlainResponse.Of(StatusCodes.Status200OK, Json, text.Append("]\n").ToString());
    }

    private static bool TryReadHashRequest(byte[] body, out long revision, out HashSource source)
    {
        (revision, source) = (0, HashSource.File);
        try
        {
            using var document = JsonDocument.Parse(body);
            JsonElement root = document.RootElement;
            if (root.ValueKind != JsonValueKind.Object)
                return false;
            if (root.TryGetProperty(PeerHash.SkipFileCheck, out _))
                source = HashSource.Memory;
            return !root.TryGetProperty("revision", out JsonElement value)
                || (value.ValueKind == JsonValueKind.Number && value.TryGetInt64(out revision));
        }
        catch (JsonException)
        {
            return false;
        }
    }

    // Omits zero values, as Go does.
    private static string ToJson(in PeerHash hash)
    {
        var fields = new JsonObject();
        var header = new JsonObject();
        if (hash.CurrentRevision != 0)
            header.Add("revision", hash.CurrentRevision);
        fields.Add("header", header);
        if (hash.Hash != 0)
            fields.Add("hash", hash.Hash);
        if (hash.CompactRevision != 0)
            fields.Add("compact_revision", hash.CompactRevision);
        if (hash.HashRevision != 0)
            fields.Add("hash_revision", hash.HashRevision);
        if (hash.IsCopy)
            fields.Add("unconfirmed_copy", true);
        return fields.ToJsonString();
    }

    private static PlainResponse Refuse<T>(in PeerResult<T> answer) =>
        PlainResponse.Refuse(answer.Status, answer.Error);

    private PlainResponse WithCluster(PlainResponse answer) =>
        answer.With(PeerHeaders.ClusterId, PeerHeaders.ToText(member.ClusterId));
}
