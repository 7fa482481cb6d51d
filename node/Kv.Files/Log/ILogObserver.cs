namespace Kv.Files.Log;

/// <summary>Observes WAL writes and fsyncs for metrics. Called synchronously on the WAL thread.</summary>
public interface ILogObserver
{
    void OnWriting();

    void OnWritten(int bytes);

    void OnSyncStarting();

    void OnSynced();
}
