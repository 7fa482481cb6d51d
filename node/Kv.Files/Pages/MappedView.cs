namespace Kv.Files.Pages;

/// <summary>A reference-counted mapping of the file. When the file is remapped, existing readers keep the old mapping
/// alive.</summary>
internal sealed unsafe class MappedView(IFileView view, long cacheBytes = 0)
{
    private int _users = 1;

    public byte* Start { get; } = view.Start;

    public long ReservedBytes { get; } = view.ReservedBytes;

    /// <inheritdoc cref="PageFileOptions.CacheBytes"/>
    public long CacheBytes => cacheBytes;

    public IFileView File => view;

    public void Share() => Interlocked.Increment(ref _users);

    public void Release()
    {
        if (Interlocked.Decrement(ref _users) == 0)
            view.Dispose();
    }
}
