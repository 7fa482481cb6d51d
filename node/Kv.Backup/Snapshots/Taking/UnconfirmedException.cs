namespace Kv.Backup;

/// <summary>No member has confirmed a snapshot, and taking another costs little.</summary>
internal sealed class UnconfirmedException(string reason) : IOException(reason);
