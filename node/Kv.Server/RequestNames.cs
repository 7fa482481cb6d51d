using System.Collections.Frozen;
using System.Globalization;
using Etcdserverpb;
using Google.Protobuf.Reflection;
using Kv.Store;

namespace Kv.Server;

/// <summary>The request names that etcd uses in metrics and log lines. They come from the fields of
/// InternalRaftRequest.</summary>
internal static class RequestNames
{
    private const string Unknown = "Unknown";

    private static readonly FrozenDictionary<int, FieldDescriptor> Fields =
        InternalRaftRequest.Descriptor.Fields.InFieldNumberOrder()
            .Where(field => field.FieldType == FieldType.Message)
            .ToFrozenDictionary(field => field.FieldNumber);

    /// <summary>The PascalCase name, such as <c>Put</c> or <c>LeaseGrant</c>.</summary>
    public static string Of(int field) => Fields.TryGetValue(field, out FieldDescriptor? descriptor)
        ? descriptor.PropertyName
        : Unknown;

    /// <summary>The protobuf field name, such as <c>put</c> or <c>lease_grant</c>.</summary>
    public static string FieldOf(int field) => Fields.TryGetValue(field, out FieldDescriptor? descriptor)
        ? descriptor.Name
        : Unknown;

    /// <summary>Describes a request's type and size for a log line, without keys or values.</summary>
    public static string Describe(ReadOnlySpan<byte> entry)
    {
        if (!LoggedRequest.TryParse(entry, out LoggedRequest request)
            || !Fields.TryGetValue(request.Field, out FieldDescriptor? field))
        {
            return "";
        }

        return string.Create(
            CultureInfo.InvariantCulture, $"header:<ID:{request.Id} > {field.Name}:<size:{request.Body.Length} >");
    }
}
