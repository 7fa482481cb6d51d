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
        /// <summary>Null if a read has failed.</summary>
        public bool? AreLost { get; set; }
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
