using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Etcdserverpb;
using Google.Protobuf;

namespace Kv.Store;

/// <summary>The effect of a v2 request from etcd 3.5 or older, which kept the membership in its v2 store. The request
/// may set the cluster version or a member's attributes. All other v2 requests are ignored.</summary>
/// <param name="Said">The new attributes of <paramref name="Member"/>. Only the name and client URLs are used.</param>
internal sealed record V2Change(string? Version, ulong Member, ClusterMember? Said)
{
    private const string MembersPath = "/0/members/";
    private const string AttributesName = "attributes";
    private const string VersionPath = "/0/version";

    private static readonly V2Change Nothing = new(null, 0, null);

    /// <summary>Parses a v2 request, which may be wrapped in an InternalRaftRequest. Returns false if the entry is not
    /// a valid request.</summary>
    public static bool TryRead(ReadOnlySpan<byte> entry, [NotNullWhen(true)] out V2Change? change) =>
        TryRead(entry, out change, out _);

    /// <summary>Parses a v2 request, and also returns the request itself.</summary>
    public static bool TryRead(
        ReadOnlySpan<byte> entry, [NotNullWhen(true)] out V2Change? change, [NotNullWhen(true)] out Request? request)
    {
        request = null;
        try
        {
            request = TryUnwrap(entry) ?? Request.Parser.ParseUntrusted(entry);
            change = Read(request);
            return true;
        }
        catch (Exception fault) when (fault is InvalidProtocolBufferException or JsonException)
        {
            change = null;
            return false;
        }
    }

    private static Request? TryUnwrap(ReadOnlySpan<byte> entry)
    {
        try
        {
            return InternalRaftRequest.Parser.ParseUntrusted(entry).V2;
        }
        catch (InvalidProtocolBufferException)
        {
            return null; // not wrapped
        }
    }

    private static V2Change Read(Request request)
    {
        if (request.Method != "PUT")
            return Nothing;
        if (request.Path == VersionPath)
            return Nothing with { Version = request.Val };

        string[] parts = request.Path.StartsWith(MembersPath, StringComparison.Ordinal)
            ? request.Path[MembersPath.Length..].Split('/')
            : [];
        return parts is [var text, AttributesName]
            && ulong.TryParse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out ulong id)
            ? new V2Change(null, id, MemberJson.Decode(Encoding.UTF8.GetBytes(request.Val), out _))
            : Nothing;
    }
}
