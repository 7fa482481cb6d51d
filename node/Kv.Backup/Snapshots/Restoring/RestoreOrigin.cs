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

    /// <returns>Null if the result is not known.</returns>
    public static string? FindResult(IDisk disk, string dataDirectory)
    {
        try
        {
            using IFile file = disk.Open(Path.Combine(dataDirectory, FileName), FileAccessMode.Read);
            byte[] text = new byte[BytesMax];
            return (JsonNode.Parse(text.AsSpan(0, file.Read(0, text))) as JsonObject)?["result"]?.ToString();
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or JsonException)
        {
            return null; // A member's start must not depend on this file.
        }
    }

    internal void Save(IDisk disk, string path, long bumpRevision)
    {
        var text = new JsonObject
        {
            ["from"] = Name,
            ["sha256"] = Sha256,
            ["bumpRevision"] = bumpRevision.ToString(CultureInfo.InvariantCulture),
        };
        if (Result is not null)
            text["result"] = Result;
        using IFile file = disk.Open(path, FileAccessMode.Create);
        file.Write(0, Encoding.UTF8.GetBytes(text.ToJsonString() + "\n"));
        file.Sync();
    }
}
