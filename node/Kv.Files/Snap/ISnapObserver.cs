namespace Kv.Files.Snap;

/// <summary>Observes the phases of saving a <c>.snap</c> file, for metrics. Called on the saving thread.</summary>
public interface ISnapObserver
{
    void OnSaving();

    /// <summary>Called after encoding, before writing.</summary>
    void OnEncoded();

    void OnSyncing();

    void OnSynced();

    /// <summary>Called when the file is durable under its final name.</summary>
    void OnSaved();
}
