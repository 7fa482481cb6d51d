using Kv.Plugin.EarlierReleases;

namespace Kv.Plugin.Sites;

/// <summary>Why a Job that reads an archive has ended without a result.</summary>
/// <param name="Text">The cause, as a clause for an error message.</param>
internal sealed record JobError(string Text)
{
    /// <summary>Whether the Job has given the reason <see cref="JobFailure.NotInArchive"/>.</summary>
    public bool IsNotInArchive { get; init; }

    /// <summary>Whether the archive was readable but lacks the wanted moment, so that an older archive may have it.
    /// Images of earlier releases say that only in words.</summary>
    public bool MayBeInOlderArchive => IsNotInArchive || MissingMomentText.IsIn(Text);

    public override string ToString() => Text;
}
