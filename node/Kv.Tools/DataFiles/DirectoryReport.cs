using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Kv.Files;
using Kv.Replication;
using Kv.Store;

namespace Kv.Tools.DataFiles;

/// <summary>The line of JSON that <c>data inspect</c> prints. Among copies of one cluster's members, the one with the
/// highest term, and then the highest index, has the most complete log (Raft §5.4.1).</summary>
internal static class DirectoryReport
{
    /// <summary>Describes a directory without changing it. Damage is a result, not a failure.</summary>
    /// <exception cref="IOException">The directory is in use or cannot be read.</exception>
    public static string Read(IDisk disk, MemberFiles files)
    {
        var detach = new DetachFiles(disk, files);
        using IFile? locked = detach.LockDatabase();
        if (detach.IsReplacing)
            return detach.ReadReport();
        try
        {
            return MemberData.Read(disk, detach.Current) is { } data
                ? Of(data)
                : Write(static writer => writer.WriteBoolean("empty", true));
        }
        catch (CorruptDataException damage)
        {
            return Write(writer => writer.WriteString("damaged", damage.Message));
        }
    }

    public static string Of(MemberData data) => Write(writer =>
    {
        ClusterMember? self = data.Members.Find(data.Log.Metadata.NodeId);
        writer.WriteString("clusterId", MemberIds.ToText(data.Log.Metadata.ClusterId));
        writer.WriteString("memberId", MemberIds.ToText(data.Log.Metadata.NodeId));
        writer.WriteNumber("term", data.Last.Term);
        writer.WriteNumber("index", data.Last.Index);
        writer.WriteNumber("revision", data.Revision);
        writer.WriteNumber("voters", data.Members.Members.Count(static member => !member.IsLearner));
        writer.WriteBoolean("isLearner", self is { IsLearner: true });
        writer.WriteStartArray("peerUrls");
        foreach (string url in self?.PeerUrls ?? [])
            writer.WriteStringValue(url);
        writer.WriteEndArray();
    });

    private static string Write(Action<Utf8JsonWriter> fields)
    {
        using var stream = new MemoryStream();
        var options = new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
        using (var writer = new Utf8JsonWriter(stream, options))
        {
            writer.WriteStartObject();
            fields(writer);
            writer.WriteBoolean("raisesRevision", true); // This release reads KV_RESTORE_MIN_REVISION.
            writer.WriteEndObject();
        }

        return Encoding.UTF8.GetString(stream.ToArray()) + "\n";
    }
}
