namespace Kv.Backup;

/// <summary>Thrown to take a snapshot again, because no member has confirmed that the snapshot's hash matches its own
/// data. If the attempt was slow or was the last one, the snapshot is kept and labeled as unconfirmed instead.
/// </summary>
internal sealed class UnconfirmedException(string reason) : IOException(reason);
