namespace Kv.Backup;

/// <summary>The command needs <see cref="IBackupFormats"/>. It has changed nothing yet, so kv-backup can start over.
/// </summary>
public sealed class BackupProgramNeededException(string purpose) : Exception(purpose);
