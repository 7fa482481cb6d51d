namespace Kv.Files.Pages;

/// <summary>A step of a <see cref="ScrubPass"/>. It reads a slice of the file past the page cache, compares each page
/// with the mapped one, and checks the rows. Run it once, on any thread, before the next step is taken.</summary>
public sealed class ScrubStep
{
    private readonly ReadTransaction _read;
    private readonly ScrubPass _pass;
    private readonly ScrubSlice? _slice;
    private readonly DiskReadBack _disk;

    internal ScrubStep(MappedFile file, ReadTransaction read, ScrubPass pass)
    {
        (_read, _pass) = (read, pass);
        _disk = new DiskReadBack(file, read.State);
        _slice = pass.Take();
        IsLast = pass.IsAllTaken;
    }

    /// <summary>Whether this step completes the pass.</summary>
    public bool IsLast { get; }

    /// <summary>Whether this is the first step of a pass, which can be long because it visits all branches.</summary>
    public bool IsSurvey => _slice is null;

    /// <summary>Ends the survey early.</summary>
    public CancellationToken Cancellation { get; set; }

    /// <summary>Called for each page that the survey reads. It may block, to slow the survey down.</summary>
    public Action? OnSurveyProgress { get; set; }

    /// <returns>The number of bytes read from the disk.</returns>
    /// <exception cref="CorruptDataException">The file is damaged.</exception>
    public long Run()
    {
        CommittedState state = _read.State.With(_disk.Probe);
        try
        {
            if (IsLast)
                _disk.CheckMetaPages();
            uint sum = _slice is null ? _pass.Survey(state, OnSurveyProgress, Cancellation) : Check(state, _slice);
            _pass.EndStep(state.Path, sum);
            return _disk.Bytes;
        }
        finally
        {
            state.Unpin();
            _read.Dispose();
        }
    }

    private uint Check(CommittedState state, ScrubSlice slice)
    {
        _disk.Compare(slice);
        return ScrubPass.Check(state, slice.Pages);
    }
}
