namespace Kv.Files;

/// <summary>A call that has been in progress at <paramref name="Samples"/> consecutive samples.</summary>
public readonly record struct BlockedCall(string Name, string Path, int Samples);

/// <summary>Finds the calls that a disk does not complete. A blocked thread cannot report anything, so it only marks
/// its file while it is in a call, and another thread samples the marks. Callers take no lock and read no clock.
/// <para>A file counts as blocked while every sample finds it in a call and none of its syncs completes. That covers
/// one call that hangs, and many slow writes. It does not cover a queue of syncs that each take a short time.</para>
/// </summary>
public sealed class DiskActivity
{
    private readonly Lock _lock = new();
    private readonly List<DiskCalls> _tracked = []; // guarded by _lock

    /// <summary>Tracks the calls on a file or directory until the result is disposed.</summary>
    public DiskCalls Track(string path)
    {
        var calls = new DiskCalls(this, path);
        lock (_lock)
            _tracked.Add(calls);
        return calls;
    }

    /// <summary>Takes a sample, and returns the call that has been blocked longest. Call it at a fixed rate.</summary>
    public BlockedCall? Sample()
    {
        BlockedCall? longest = null;
        lock (_lock)
        {
            foreach (DiskCalls calls in _tracked)
            {
                if (calls.Sample() is { } call && call.Samples > (longest?.Samples ?? 0))
                    longest = call;
            }
        }

        return longest;
    }

    internal void Forget(DiskCalls calls)
    {
        lock (_lock)
            _tracked.Remove(calls);
    }
}

/// <summary>The calls on one file or directory, which are made by one thread at a time. Only a sync may
/// run beside the others.</summary>
public sealed class DiskCalls : IDisposable
{
    public const string Sync = "sync";

    private readonly DiskActivity _activity;
    private readonly string _path;
    private volatile string? _name;
    private volatile bool _isSyncing;
    private long _syncs;
    private long _sampledSyncs; // only the sampling thread uses this field and the next
    private int _samples;

    internal DiskCalls(DiskActivity activity, string path)
    {
        _activity = activity;
        _path = path;
    }

    /// <summary>Marks the start of a call. Dispose the result when the call returns.</summary>
    public DiskCall Begin(string name)
    {
        bool isSync = ReferenceEquals(name, Sync);
        if (isSync)
            _isSyncing = true;
        else
            _name = name;
        return new DiskCall(this, isSync);
    }

    public void Dispose() => _activity.Forget(this);

    internal void End(bool isSync)
    {
        if (!isSync)
        {
            _name = null;
            return;
        }

        Volatile.Write(ref _syncs, _syncs + 1);
        _isSyncing = false;
    }

    internal BlockedCall? Sample()
    {
        string? name = _isSyncing ? Sync : _name;
        long syncs = Volatile.Read(ref _syncs);
        if (name is null || syncs != _sampledSyncs)
            _samples = 0;
        _sampledSyncs = syncs;
        if (name is null)
            return null;
        _samples = Math.Min(_samples, int.MaxValue - 1) + 1;
        return new BlockedCall(name, _path, _samples);
    }
}

/// <summary>A call that is in progress until it is disposed.</summary>
public readonly struct DiskCall(DiskCalls calls, bool isSync) : IDisposable
{
    public void Dispose() => calls.End(isSync);
}
