namespace Kv.Operator.Clusters.Recording;

/// <summary>What <see cref="StatusRecorder"/> remembers about one cluster between passes.</summary>
public sealed class RecordingMemory
{
    public DeletionProtection Protection { get; } = new();

    /// <summary>The reason and text of the last event about an action. The same event is not published twice in a row.
    /// </summary>
    public (string Reason, string Text) LastEvent { get; set; }
}
