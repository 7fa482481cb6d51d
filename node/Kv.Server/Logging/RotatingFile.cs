using System.Globalization;
using System.IO.Compression;
using Kv.Files;
using Kv.Server.Configuration;

namespace Kv.Server.Logging;

/// <summary>A log file that is renamed when it is full. Backups have the same names as etcd's, so the limits also
/// apply to those that etcd left behind.
/// <code>
/// etcd.log   etcd-2026-08-20T10-00-00.123.log   etcd-2026-08-19T08-30-00.456.log.gz
/// </code></summary>
internal sealed class RotatingFile : ILogOutput
{
    private const string TimeFormat = "yyyy-MM-ddTHH-mm-ss.fff";
    private const string Gzip = ".gz";

    private readonly string _path;
    private readonly LogRotation _rotation;
    private readonly TimeProvider _time;

    // Null if a rotation failed. The next write opens the file again.
    private FileStream? _file;

    // Compression takes seconds, so it must not hold up the log.
    private Task _cleanup;

    public RotatingFile(string path, LogRotation rotation, TimeProvider time)
    {
        _path = path;
        _rotation = rotation;
        _time = time;
        UserFile.CreateDirectory(UserFile.DirectoryOf(_path));
        _file = UserFile.Append(_path, UserFile.OwnerOnly);
        Permissions = File.GetUnixFileMode(_file.SafeFileHandle);
        _cleanup = Task.Run(CleanUp);
    }

    private UnixFileMode Permissions { get; }

    private string BackupPrefix => $"{Path.ChangeExtension(_path, null)}-";

    private DateTime Now => (_rotation.UsesLocalTime ? _time.GetLocalNow() : _time.GetUtcNow()).DateTime;

    public void Write(LogLine line)
    {
        // If the file was deleted or moved away, its readers would miss further lines.
        if (_file is { CanSeek: true } open && !Descriptors.IsAtPath(open.SafeFileHandle, _path))
        {
            open.Dispose();
            _file = null;
        }

        if (_file is null)
            UserFile.CreateDirectory(UserFile.DirectoryOf(_path));
        _file ??= UserFile.Append(_path, Permissions);
        long length = _file.CanSeek ? _file.Seek(0, SeekOrigin.End) : 0;
        if (length > 0 && length + line.Bytes.Length > _rotation.FileBytesMax)
        {
            _file.Dispose();
            _file = null;
            MoveToBackup();
            _file = UserFile.Append(_path, Permissions);
        }

        _file.Write(line.Bytes);
    }

    public void Dispose()
    {
        _file?.Dispose();
        _cleanup.Wait();
    }

    private void MoveToBackup()
    {
        DateTime time = Now;
        while (UserFile.Exists(BackupPath(time)) || UserFile.Exists(BackupPath(time) + Gzip))
            time = time.AddMilliseconds(1);
        UserFile.Rename(_path, BackupPath(time));
        _cleanup = _cleanup.ContinueWith(_ => CleanUp(), TaskScheduler.Default);
    }

    private string BackupPath(DateTime time) =>
        BackupPrefix + time.ToString(TimeFormat, CultureInfo.InvariantCulture) + Path.GetExtension(_path);

    /// <summary>The time in a backup's name, or null if the file is not a backup of this log.</summary>
    private DateTime? TimeOf(string path) =>
        path.Length >= BackupPrefix.Length + TimeFormat.Length
        && DateTime.TryParseExact(
            path.AsSpan(BackupPrefix.Length, TimeFormat.Length),
            TimeFormat,
            CultureInfo.InvariantCulture,
            DateTimeStyles.None,
            out DateTime time)
        && (path == BackupPath(time) || path == BackupPath(time) + Gzip)
            ? time
            : null;

    private void CleanUp()
    {
        try
        {
            IEnumerable<DateTime> backups = UserFile.ListBeside(_path)
                .Select(TimeOf).OfType<DateTime>().Distinct().OrderDescending();
            foreach ((int newerCount, DateTime time) in backups.Index())
            {
                string path = BackupPath(time);
                if (IsExpired(newerCount, time))
                {
                    UserFile.Delete(path);
                    UserFile.Delete(path + Gzip);
                }
                else if (_rotation.Compresses && UserFile.Exists(path))
                {
                    Compress(path);
                }
            }
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            // The next rotation tries again.
        }
    }

    private bool IsExpired(int newerCount, DateTime time) =>
        (_rotation.BackupsMax > 0 && newerCount >= _rotation.BackupsMax)
        || (_rotation.DaysMax > 0 && (Now - time).TotalDays > _rotation.DaysMax);

    private void Compress(string path)
    {
        UserFile.Delete(path + Gzip); // left over if the process ended during compression
        using (FileStream source = UserFile.OpenRead(path))
        using (var target = new GZipStream(UserFile.Create(path + Gzip, Permissions), CompressionLevel.Fastest))
            source.CopyTo(target);
        UserFile.Delete(path);
    }
}
