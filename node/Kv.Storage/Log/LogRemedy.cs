namespace Kv.Storage.Log;

/// <summary>What to do about a log that cannot be read, in the words of every message that says so.</summary>
internal static class LogRemedy
{
    public const string Replace = Remedy.ReplaceMember;

    public static string CutAt(LogPlace place, ulong lastIndex) =>
        $"{Replace}. Alternatively, back up the file and truncate it to {place.Offset} bytes; this discards every "
        + $"entry after {lastIndex}, even acknowledged ones";
}
