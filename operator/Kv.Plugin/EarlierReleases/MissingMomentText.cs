namespace Kv.Plugin.EarlierReleases;

/// <summary>Recognizes the errors with which images of earlier releases say that an archive lacks a moment. Later
/// images give the reason <see cref="JobFailure.NotInArchive"/> instead.</summary>
internal static class MissingMomentText
{
    private const string InFuture = "which is after the end of the archive";

    private static readonly string[] Phrases =
    [
        "no timeline has the target", "the archive has no deletion of the key",
        "does not exist; the target is in timeline",
    ];

    public static bool IsIn(string error) =>
        !error.Contains(InFuture, StringComparison.Ordinal) &&
        Phrases.Any(phrase => error.Contains(phrase, StringComparison.Ordinal));
}
