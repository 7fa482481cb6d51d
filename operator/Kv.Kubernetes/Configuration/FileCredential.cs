namespace Kv.Kubernetes.Configuration;

/// <summary>A credential in files that another process renews. The files are reread at most once a minute, and whenever
/// the server rejects the credential.</summary>
public abstract class FileCredential(TimeProvider time) : ICredential
{
    private static readonly TimeSpan RereadEvery = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private ClientIdentity? _known;
    private long _readAt;

    public ValueTask<ClientIdentity> GetAsync(CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            if (_known is null || time.GetElapsedTime(_readAt) >= RereadEvery)
                _known = Read(_known);
            return ValueTask.FromResult(_known);
        }
    }

    public void Reject(ClientIdentity identity)
    {
        lock (_lock)
            _readAt = time.GetTimestamp() - (long)(RereadEvery.TotalSeconds * time.TimestampFrequency);
    }

    /// <summary>Never called concurrently. Returns <paramref name="known"/> if the files are unreadable, as they can be
    /// while they are replaced.</summary>
    protected abstract ClientIdentity Read(ClientIdentity? known);

    /// <summary>Records a successful read, so the files are not reread for a minute.</summary>
    protected void SetRead() => _readAt = time.GetTimestamp();
}
