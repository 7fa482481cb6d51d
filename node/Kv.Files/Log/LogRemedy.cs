namespace Kv.Files.Log;

/// <summary>The recovery advice that error messages give for an unreadable WAL.</summary>
internal static class LogRemedy
{
    public const string Replace = Remedy.ReplaceMember;

    public static string CutAt(LogPosition place, ulong lastIndex) =>
        $"{Replace}. Alternatively, back up the file and truncate it to {place.Offset} bytes; this discards every "
        + $"entry after {lastIndex}, even acknowledged ones";
}
