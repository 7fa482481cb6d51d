using Kv.Store;

namespace Kv.Replication;

/// <summary>Observes the apply thread for metrics and logs. It runs on that thread, so it must be fast and must not
/// block.</summary>
public interface IApplyObserver
{
    /// <summary>Called when the installation of a snapshot from the leader starts or ends.</summary>
    void OnInstalling(bool isUnderWay);

    /// <summary>Called before a batch of entries is applied.</summary>
    void OnStarting();

    /// <summary>Called after a request entry has been applied.</summary>
    /// <param name="reply">The response; null if no client of this member waits for it.</param>
    /// <returns>The current time, as a timestamp of the observer's clock.</returns>
    long OnApplied(ReadOnlySpan<byte> entry, KvError error, Reply? reply);
}
