using Kv.Files.Log;

namespace Kv.Files.Snap;

/// <summary>One finding of <see cref="LogCheck"/>.</summary>
/// <param name="IsDamage">Whether it prevents the node from starting. If not, it is informational.</param>
/// <param name="Place">The file and offset.</param>
/// <param name="Finding">The problem and its remedy.</param>
public sealed record LogFinding(bool IsDamage, string Place, string Finding)
{
    public override string ToString() => $"{Place}: {Finding}";
}

/// <summary>Checks each WAL segment and .snap file separately and reports all problems. It modifies nothing.</summary>
public static class LogCheck
{
    /// <summary>Checks a WAL. <paramref name="summary"/> is null if damage prevents summarizing it.</summary>
    public static IReadOnlyList<LogFinding> Run(IDisk disk, string directory, out LogSummary? summary)
    {
        var findings = new List<LogFinding>();
        summary = null;
        if (!LogReader.Exists(disk, directory))
        {
            findings.Add(Damage(directory, $"the WAL is missing (no *.wal file); {Remedy.ReplaceMember}"));
            return findings;
        }

        AddLeftovers(disk, directory, findings);
        IReadOnlyList<SegmentName> all = SegmentName.In(disk, directory);
        IReadOnlyList<SegmentName> newest = SegmentSet.Newest(disk, directory);
        if (newest.Count < all.Count)
        {
            findings.Add(Note(
                Path.Combine(directory, newest[0].ToString()),
                $"there is a gap before this segment; the {all.Count - newest.Count} segments older than the gap are "
                + "unusable and can be deleted; etcd does not start until they are"));
        }

        for (int i = 0; i < newest.Count; i++)
            Try(findings, () => AddFromSegment(disk, directory, newest[i], isLast: i == newest.Count - 1, findings));
        if (!findings.Exists(finding => finding.IsDamage))
            summary = ReadWhole(disk, directory, findings);

        // A segment that was cut looks like a torn write until the whole log is read.
        HashSet<string> damaged = [.. findings.Where(finding => finding.IsDamage).Select(finding => finding.Place)];
        findings.RemoveAll(finding => !finding.IsDamage && damaged.Contains(finding.Place));
        return findings;
    }

    /// <summary>Checks the <c>.snap</c> files. This node can start with a damaged one, but an older etcd may not.
    /// </summary>
    public static IReadOnlyList<LogFinding> RunSnaps(IDisk disk, string directory)
    {
        var findings = new List<LogFinding>();
        foreach (string name in SnapDirectory.Names(disk, directory))
        {
            string path = Path.Combine(directory, name);
            if (SnapDirectory.Load(disk, path, out string fault) is null)
                findings.Add(Note(path, $"{fault}; the file can be deleted"));
        }

        return findings;
    }

    private static void AddLeftovers(IDisk disk, string directory, List<LogFinding> findings)
    {
        foreach (string name in disk.List(directory))
        {
            if (name.EndsWith(".broken", StringComparison.Ordinal))
            {
                findings.Add(Note(
                    Path.Combine(directory, name),
                    "this is a backup of a WAL segment, made before it was repaired after a crash; it can be deleted"));
            }
        }
    }

    private static void AddFromSegment(
        IDisk disk, string directory, SegmentName name, bool isLast, List<LogFinding> findings)
    {
        using IFile file = disk.Open(Path.Combine(directory, name.ToString()), FileAccessMode.Read);
        LogEnd end = new LogScan([file], new LogCollector(from: null), hasLaterSegments: !isLast).Run();
        if (end.TornBytes > 0)
        {
            findings.Add(Note(
                end.Place.ToString(),
                $"a crash left the last write incomplete; its {end.TornBytes} bytes were never acknowledged and will "
                + "be discarded at the next start"));
        }
    }

    /// <summary>Checks that the segments, and the entries in them, form one continuous log.</summary>
    private static LogSummary? ReadWhole(IDisk disk, string directory, List<LogFinding> findings)
    {
        LogSummary? summary = null;
        Try(findings, () =>
        {
            summary = LogReader.Summarize(disk, directory);
            if (summary.Snapshots.Count == 0)
            {
                findings.Add(Damage(
                    directory, $"the WAL has no snapshot record to start reading from; {Remedy.ReplaceMember}"));
                return;
            }

            LogReader.Read(disk, directory, summary.Snapshots[^1], new LogOptions());
        });
        return summary;
    }

    private static void Try(List<LogFinding> findings, Action read)
    {
        try
        {
            read();
        }
        catch (CorruptDataException damage)
        {
            findings.Add(Damage(damage.Place, damage.Finding));
        }
    }

    private static LogFinding Damage(string place, string finding) => new(IsDamage: true, place, finding);

    private static LogFinding Note(string place, string finding) => new(IsDamage: false, place, finding);
}
