namespace Kv.Plugin.Sites;

/// <summary>Why a Job that reads an archive has ended without a result.</summary>
/// <param name="Text">The cause, as a clause for an error message.</param>
internal sealed record JobError(string Text)
{
    /// <summary>Whether the archive was readable but lacks the wanted moment, so that an older archive may have it. The
    /// Job then gives the reason <see cref="JobFailure.NotInArchive"/>.</summary>
    public bool MayBeInOlderArchive { get; init; }

    public override string ToString() => Text;
}
