namespace Kv.Backup;

/// <summary>The options of <c>archive run</c>.</summary>
public sealed record ArchiverOptions
{
    /// <summary>How many intervals pass between two segments while nothing is written.</summary>
    public const int IdleIntervals = 6;

    /// <summary>How often new entries are stored.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How far back a restore must be possible.</summary>
    public TimeSpan KeepFor { get; init; } = TimeSpan.FromDays(7);

    /// <summary>How often a base is taken. A restore replays the log since one.</summary>
    public TimeSpan BaseInterval { get; init; } = TimeSpan.FromDays(1);

    /// <summary>See <see cref="TimelineRecord.Owner"/>.</summary>
    public string? Owner { get; init; }

    /// <summary>The cluster's ID in hexadecimal, if it is known without a member.</summary>
    public string? ClusterId { get; init; }

    /// <summary>Verifies the signatures of a <see cref="ReplacementMark"/>.</summary>
    public IBackupFormats? Formats { get; init; }

    /// <summary>From <see cref="IBackupFormats.CreateEncoder"/>; null for plain segments.</summary>
    public Func<Stream, Stream>? Encoder { get; init; }

    /// <summary>The public keys that <see cref="Encoder"/> encrypts for, sorted and joined. When they change, a base is
    /// taken, so that the new keys alone can restore.</summary>
    public string Recipients { get; init; } = "";

    /// <summary>The size at which a segment is stored early. Even with one more entry of etcd's largest size, the
    /// segment fits in one part of an upload.</summary>
    public int SegmentBytes { get; init; } = 6 << 20;

    /// <summary>Reads <see cref="SourceFacts.Authorities"/>.</summary>
    public Func<string?> Authorities { get; init; } = () => null;

    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>Receives a line for each event that an operator may want to know of.</summary>
    public Action<string> Log { get; init; } = _ => { };

    /// <summary>Turns public keys into the value of <see cref="Recipients"/>.</summary>
    public static string JoinRecipients(IEnumerable<string> keys) =>
        string.Join(',', keys.Select(each => each.Trim()).Distinct().Order(StringComparer.Ordinal));
}
