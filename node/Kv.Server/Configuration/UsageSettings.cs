using Kv.Store;

namespace Kv.Server.Configuration;

/// <summary>The settings of usage by prefix, of quotas for prefixes, and of the audit log.</summary>
public sealed record UsageSettings
{
    public const string StandardOutput = "stdout";

    /// <summary>The number of key levels by which usage is reported. 0 turns usage by prefix off.</summary>
    public int PrefixDepth { get; init; } = 2;

    /// <summary>Whether callers and prefixes are named without a login, although the member requires one.</summary>
    public bool AreNamesPublic { get; init; }

    /// <summary>The path from --prefix-quotas-file. If it is null, the operator may set the quotas.</summary>
    public string? QuotaFile { get; init; }

    /// <summary>A path, or <see cref="StandardOutput"/>. Null turns the audit log off.</summary>
    public string? AuditOutput { get; init; }

    public IReadOnlyList<string> AuditedReads { get; init; } = [];

    public LogRotation AuditRotation { get; init; } = new();

    internal static UsageSettings Bind(Settings settings)
    {
        if (settings.Count("usage-prefix-depth") > PrefixRule.DepthMax)
            settings.Reject("usage-prefix-depth", $"must be at most {PrefixRule.DepthMax}");
        if (settings.Text("audit-log-output") is "stderr" or "default")
            settings.Reject("audit-log-output", "must be stdout or the path of a file");
        if (settings.Text("audit-log-output") is "" && settings.List("audit-log-read-prefixes").Count > 0)
            settings.Reject("audit-log-read-prefixes", "needs --audit-log-output");
        if (settings.Count("audit-log-max-size") == 0)
            settings.Reject("audit-log-max-size", "must be at least 1");
        return new UsageSettings
        {
            PrefixDepth = settings.Count("usage-prefix-depth"),
            AreNamesPublic = settings.Switch("usage-public-names"),
            QuotaFile = settings.Text("prefix-quotas-file") is { Length: > 0 } file ? file : null,
            AuditOutput = settings.Text("audit-log-output") is { Length: > 0 } output ? output : null,
            AuditedReads = settings.List("audit-log-read-prefixes"),
            AuditRotation = new LogRotation
            {
                FileBytesMax = (long)settings.Count("audit-log-max-size") << 20,
                BackupsMax = settings.Count("audit-log-max-backups"),
            },
        };
    }
}
