using System.Buffers.Binary;
using Kv.Ctl.Formats;
using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Files.Snap;
using Kv.Primitives;
using Kv.Replication;

namespace Kv.Tools.DataFiles;

/// <summary>Checks all files of a stopped node and reports each problem, its location and the remedy. Also checks that
/// the WAL and the page file together cover every entry.
/// <code>
/// log         first ........................ last
/// page file   .............. consistent index             at least first - 1, at most last
/// </code></summary>
internal sealed class DirectoryCheck(IDisk disk, string dataDirectory, string? walDirectory)
{
    private readonly List<LogFinding> _findings = [];
    private readonly MemberFiles _files = new(dataDirectory, walDirectory ?? "");

    /// <summary>Whether anything keeps the node from starting.</summary>
    public bool FoundDamage => _findings.Exists(finding => finding.IsDamage);

    public ResultTable Run()
    {
        if (!disk.DirectoryExists(_files.Snapshots))
            throw new CommandFailedException($"no member data found in {dataDirectory}; check --data-dir");
        RefuseIfRunning();

        ulong? applied = CheckPages();
        _findings.AddRange(LogCheck.Run(disk, _files.Log, out var summary));
        _findings.AddRange(LogCheck.RunSnaps(disk, _files.Snapshots));
        if (applied is { } index && summary is not null)
            Compare(summary, index);

        return new ResultTable(
            [new("damage", "Damage", "damage"), new("place", "Place", "place"), new("finding", "Finding", "finding")],
            [
                .. _findings.Select(finding => new Cell[]
                {
                    new(finding.IsDamage, finding.IsDamage ? "damage" : "note"), new(finding.Place),
                    new(finding.Finding),
                }),
            ],
            IsList: true);
    }

    private string PagePath => _files.PageFile;

    private void RefuseIfRunning()
    {
        if (!disk.FileExists(PagePath))
            return;
        using var file = disk.Open(PagePath, FileAccessMode.Read);
        if (!file.TryLock())
            throw new CommandFailedException($"{PagePath} is in use by another process: stop the node first");
    }

    /// <summary>Checks the page file. Returns the index of its last applied entry, or null if that cannot be read.
    /// </summary>
    private ulong? CheckPages()
    {
        if (!disk.FileExists(PagePath))
        {
            AddDamage(PagePath, "the database file is missing; restore from a snapshot (kv-node snapshot restore)");
            return null;
        }

        try
        {
            new MemberMarks(disk, _files).RequireUndamaged();
            using var pages = PageFile.Open(disk, PagePath, new PageFileOptions { ReadOnly = true });
            var report = pages.Verify();
            foreach (var fault in report.Faults)
                AddDamage($"{PagePath}, page {fault.Page}", fault.Finding);
            return report.IsClean ? ReadApplied(pages) : null;
        }
        catch (CorruptDataException damage)
        {
            AddDamage(damage.Place, damage.Finding);
            return null;
        }
    }

    private static ulong? ReadApplied(PageFile pages)
    {
        using var read = pages.BeginRead();
        return read.TryOpenBucket("meta"u8, out var meta)
            && meta.TryGet("consistent_index"u8, out ReadOnlySpan<byte> index)
            ? BinaryPrimitives.ReadUInt64BigEndian(index)
            : null;
    }

    private void Compare(LogSummary summary, ulong applied)
    {
        if (applied > summary.LastIndex)
        {
            AddDamage(_files.Log,
                $"the WAL ends at entry {summary.LastIndex}, but the database file contains entries up to {applied}: "
                + "the end of the WAL is lost. Only if the member has no peers, restore from a snapshot, or create a "
                + $"new data directory with kv-node snapshot restore --skip-hash-check {PagePath}");
        }

        if (applied + 1 < summary.FirstIndex)
        {
            AddDamage(PagePath,
                $"the database file contains entries up to {applied}, but the WAL begins at {summary.FirstIndex}: the "
                + "entries in between are lost. Restore from a snapshot (kv-node snapshot restore)");
        }
    }

    private void AddDamage(string place, string finding) =>
        _findings.Add(new LogFinding(IsDamage: true, place, finding));
}
