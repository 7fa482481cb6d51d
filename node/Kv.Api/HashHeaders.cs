namespace Kv;

public static class HashHeaders
{
    /// <summary>With the value "true", a member answers HashKV from its checksums, without reading its file.</summary>
    public const string SkipFileCheck = "kv-skip-file-check";
}
