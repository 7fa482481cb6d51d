namespace Kv.Backup;

/// <summary>The command needs <see cref="IBackupFormats"/>, which only kv-backup has. Throw it before changing
/// anything, because the command runs again from the start; see <see cref="Kv.Primitives.BackupProgram"/>.</summary>
public sealed class BackupProgramNeededException(string purpose) : Exception(purpose);
