namespace Kv.Files.Log;

/// <summary>A position in a WAL segment.</summary>
public readonly record struct LogPosition(string File, long Offset)
{
    public override string ToString() => $"{File} at offset {Offset}";
}
