namespace Kv.Replication;

/// <summary>What a check of the database file in its place has found.</summary>
public enum FileCondition
{
    Sound,
    Missing,

    /// <summary>The disk and the page cache agree on bytes that fail the checks, or that have no checksum.</summary>
    Damaged,

    /// <summary>The disk differs from the page cache, so one of them may be right.</summary>
    Differs,
    Unreadable,
}

/// <summary>What the database file says about the end of the WAL.</summary>
public enum LogEvidence
{
    /// <summary>A read has failed.</summary>
    Unreadable,

    /// <summary>The file is missing, or too damaged to tell.</summary>
    None,
    Whole,
    Lost,
}

public enum FetchResult
{
    /// <summary>The peer may send a usable file later.</summary>
    Failed,
    Refused,
    NoRoom,
    Installed,
}

/// <summary>Why a member cannot repair itself.</summary>
public enum RepairObstacle
{
    EntriesLost,
    AheadOfPeers,
    OutvotedBefore,
    NoSource,
    NoRoom,
    Unreadable,
}

/// <summary>Where the database came from with which a member starts again.</summary>
public enum RepairSource
{
    /// <summary>The file has passed its checks, and was not replaced.</summary>
    InPlace,
    PageCache,
    Disk,
    Peer,

    /// <summary>The file was not replaced, and the WAL's damage was in records that are no longer needed.</summary>
    RestOfLog,
}

/// <summary>What <see cref="RepairProtocol"/> asks of a member that is not running. The caller sets the result before
/// it takes the next step. <see cref="DatabaseRepair.Run"/> carries out the steps that need only the disk.</summary>
public abstract record RepairStep
{
    private RepairStep()
    {
    }

    public sealed record Verify : RepairStep
    {
        public FileCondition Result { get; set; } = FileCondition.Unreadable;
    }

    /// <summary>Asks whether the old file has applied entries that the WAL lacks.</summary>
    public sealed record FindLostEntries : RepairStep
    {
        public LogEvidence Result { get; set; }
    }

    /// <summary>Reads the WAL again, and heals it if it still has all that the member has promised.</summary>
    public sealed record KeepRestOfLog : RepairStep
    {
        /// <summary>Null if the WAL is still of no use.</summary>
        public RepairSource? Source { get; set; }

        public bool HadReadErrors { get; set; }
    }

    /// <summary>Asks a peer to commit an entry without this member. A database with that entry outweighs every vote
    /// and acknowledgement that the member has given before. DESIGN.md has the argument.</summary>
    public sealed record Barrier(int Source) : RepairStep
    {
        /// <summary>The entry's index or a later one; null if none was committed.</summary>
        public ulong? Index { get; set; }

        /// <summary>Whether the peer never can: it is too old, or no quorum exists without this member.</summary>
        public bool IsRefused { get; set; }
    }

    /// <summary>Admits only copies that have reached a barrier.</summary>
    public sealed record RequireIndex(ulong Index) : RepairStep
    {
        /// <summary>Whether the member's sound database goes further, and so has writes that the others lack.</summary>
        public bool IsOwnAhead { get; set; }
    }

    /// <summary>Copies the file, and installs the copy if it passes the checks.</summary>
    public sealed record Rewrite(RepairSource From) : RepairStep
    {
        public bool IsDone { get; set; }
    }

    /// <param name="Source">An index into the caller's list of peers.</param>
    public sealed record Fetch(int Source) : RepairStep
    {
        public FetchResult Result { get; set; }
    }

    /// <summary>Deletes the damaged file that an earlier repair has replaced.</summary>
    public sealed record MakeRoom : RepairStep
    {
        public bool IsDone { get; set; }
    }

    /// <param name="IsOverdue">Whether the repair has waited for so long that a person should look.</param>
    public sealed record Wait(TimeSpan Time, bool IsOverdue = false) : RepairStep;

    /// <summary>The last step of a repair that has worked. It removes the mark of the damage.</summary>
    public sealed record Reopen(RepairSource Source) : RepairStep;

    /// <summary>The last step of a repair that cannot work. The database file stays as it is.</summary>
    public sealed record Refuse(RepairObstacle Obstacle) : RepairStep;
}

/// <summary>What <see cref="RepairProtocol"/> asks of a running member. The caller sets the result before it takes the
/// next step.</summary>
public abstract record CheckStep
{
    private CheckStep()
    {
    }

    /// <summary>Compares the member's rows with its checksum.</summary>
    public sealed record CheckRows : CheckStep
    {
        public DatabaseDamage? Damage { get; set; }
    }

    /// <summary>Asks all members for their hash at the revision in question.</summary>
    public sealed record Compare : CheckStep
    {
        /// <summary>Null if this member no longer has that revision.</summary>
        public HashVote? Vote { get; set; }
    }

    /// <summary>Makes peers run <see cref="RepairProtocol.OnAsked"/>.</summary>
    public sealed record Ask(IReadOnlyList<MemberHash> Peers, bool Compares) : CheckStep
    {
        /// <summary>Whether all have answered, and none will repair itself.</summary>
        public bool AllInsist { get; set; }
    }

    /// <summary>A last step: the member marks its file, stops serving and restarts.</summary>
    public sealed record Leave(DatabaseDamage Damage) : CheckStep;

    /// <summary>A last step: the member raises the CORRUPT alarm.</summary>
    public sealed record RaiseAlarm(HashVote Vote) : CheckStep;
}
