using System.Security.Cryptography;
using System.Text;
using Kv.Files;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Usage;

/// <summary>Loads a member's prefix quotas, either from --prefix-quotas-file, which is read again every second, or from
/// a file in the data directory.
/// <para>The operator sets the file in the data directory. It reads the <see cref="Fingerprint"/> with each status, and
/// sends the quotas if that differs from its spec's. So a change restarts no pod, and a new member has its quotas
/// before it votes. The member stores the text, so that the quotas also apply after a restart while the operator is
/// down.</para></summary>
internal sealed class QuotaFile(PrefixQuotas quotas, string? userPath, string ownPath, ILogger log)
{
    private readonly Lock _lock = new();
    private string _loaded = "";
    private string? _seen;
    private string? _reported;
    private volatile bool _isUnsaved;

    public bool IsUserFile => userPath is not null;

    /// <summary>"file" for the user's file, "none" without quotas, or else the start of the text's SHA-256. If the
    /// quotas in force could not be stored, it matches no spec, so that the operator sends them again.</summary>
    public string Fingerprint => IsUserFile ? "file"
        : _isUnsaved ? "unsaved"
        : Volatile.Read(ref _loaded) is { Length: > 0 } text
            ? Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)))[..16]
            : "none";

    /// <summary>Whether the user's file has a change that is not in force.</summary>
    public bool HasFailed => Volatile.Read(ref _reported) is not null;

    private string Path => userPath ?? ownPath;

    /// <exception cref="IOException">The user's file cannot be used. A bad file in the data directory is only logged,
    /// because the operator replaces it.</exception>
    public void Open()
    {
        if ((IsUserFile || UserFile.Exists(ownPath)) && TryLoad() is { } fault)
        {
            if (IsUserFile)
                throw new IOException($"--prefix-quotas-file {Path}: {fault}");
            UsageLog.FailedToLoad(log, Path, fault);
        }
    }

    /// <summary>Reloads the user's file. A change applies only after two reads in a row agree, because an editor may be
    /// halfway through writing.</summary>
    public void Refresh()
    {
        if (!IsUserFile)
            return;
        string? fault = TryLoad(waitsForSecondRead: true);
        if (fault is not null && fault != _reported)
            UsageLog.FailedToLoad(log, Path, fault);
        Volatile.Write(ref _reported, fault);
    }

    /// <exception cref="FormatException">The text is invalid.</exception>
    /// <exception cref="IOException">The quotas are in force, but would not be after a restart.</exception>
    public void Store(string text)
    {
        PrefixQuota[] parsed = QuotaText.Parse(text);
        lock (_lock)
        {
            _isUnsaved = true;
            quotas.Replace(parsed);
            using (FileStream file = UserFile.Create($"{ownPath}.tmp"))
            {
                file.Write(Encoding.UTF8.GetBytes(text));
                file.Flush(flushToDisk: true);
            }

            UserFile.Rename($"{ownPath}.tmp", ownPath);
            Volatile.Write(ref _loaded, text);
            _isUnsaved = false;
            UsageLog.Loaded(log, Path, parsed.Length);
        }
    }

    private string? TryLoad(bool waitsForSecondRead = false)
    {
        try
        {
            string text = ReadText();
            (bool isSettled, _seen) = (!waitsForSecondRead || text == _seen, text);
            if (text == _loaded || !isSettled)
                return text == _loaded ? null : _reported;
            PrefixQuota[] parsed = QuotaText.Parse(text);
            quotas.Replace(parsed);
            Volatile.Write(ref _loaded, text);
            UsageLog.Loaded(log, Path, parsed.Length);
            return null;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or FormatException)
        {
            return fault.Message;
        }
    }

    // Stops reading just above the length limit, so that the parser reports the file as too long.
    private string ReadText()
    {
        using var reader = new StreamReader(UserFile.OpenRead(Path));
        var text = new StringBuilder();
        Span<char> piece = stackalloc char[1024];
        for (int read; text.Length <= QuotaText.LengthMax && (read = reader.Read(piece)) > 0;)
            text.Append(piece[..read]);
        return text.ToString();
    }
}
