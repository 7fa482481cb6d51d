using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Kv.Files;

namespace Kv.Backup;

/// <summary>Records in a data directory what it was restored from.</summary>
/// <param name="Result">What the command has reported, so that a repeated Job can report the same.</param>
public sealed record RestoreOrigin(string Name, string Sha256 = "", string? Result = null)
{
    public const string FileName = "restored-from.json";

    private const int BytesMax = 16 << 10;

    /// <summary>Which cluster's data was restored; null if that is not known.</summary>
    public DataLink? Link { get; init; }

    /// <returns>Null if the result is not known.</returns>
    public static string? FindResult(IDisk disk, string dataDirectory) =>
        Read(disk, dataDirectory)?["result"]?.ToString();

    /// <summary>Returns the <see cref="DataLink"/> of a member's cluster as JSON, or an empty string if the member's
    /// data directory records none.</summary>
    /// <param name="clusterId">The member's cluster. The file may be left from another cluster.</param>
    public static string FindLink(IDisk disk, string dataDirectory, ulong clusterId)
    {
        JsonObject? origin = Read(disk, dataDirectory);
        return origin?["clusterId"]?.ToString() == $"{clusterId:x}" ? origin!["continues"]?.ToJsonString() ?? "" : "";
    }

    /// <param name="clusterId">The ID of the new cluster.</param>
    internal void Save(IDisk disk, string path, long bumpRevision, ulong clusterId)
    {
        var text = new JsonObject
        {
            ["from"] = Name,
            ["sha256"] = Sha256,
            ["bumpRevision"] = bumpRevision.ToString(CultureInfo.InvariantCulture),
        };
        if (Result is not null)
            text["result"] = Result;
        if (Link is not null)
            (text["clusterId"], text["continues"]) = ($"{clusterId:x}", JsonNode.Parse(Link.ToJson()));
        using IFile file = disk.Open(path, FileAccessMode.Create);
        file.Write(0, Encoding.UTF8.GetBytes(text.ToJsonString() + "\n"));
        file.Sync();
    }

    private static JsonObject? Read(IDisk disk, string dataDirectory)
    {
        try
        {
            using IFile file = disk.Open(Path.Combine(dataDirectory, FileName), FileAccessMode.Read);
            byte[] text = new byte[BytesMax];
            return JsonNode.Parse(text.AsSpan(0, file.Read(0, text))) as JsonObject;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or JsonException)
        {
            return null; // A member's start must not depend on this file.
        }
    }
}
