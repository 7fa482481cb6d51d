using System.Text.Json;

namespace Kv.Interop.Tests.Matrix;

internal enum Fault
{
    Byte,
    Zeros,
    Cut,
    Empty,
    Missing,
    Older,
    PassingReadError,
    LastingReadError,
    WriteError,
    FullDisk,

    /// <summary>The control: both programs must pass.</summary>
    None,
}

internal enum Role
{
    Leader,
    Follower,

    /// <summary>One of two members that have the last writes. It starts with the third, before the other one.</summary>
    Decider,
    Sole,
    All,
}

internal enum Moment
{
    /// <summary>The member runs, and the kernel drops its files from the page cache.</summary>
    Running,

    /// <summary>The member runs, and the page cache keeps the sound content.</summary>
    Cached,
    Stopped,

    /// <summary>The member was killed before its database had the last writes, so only its log has them.</summary>
    Behind,
}

internal enum Origin
{
    /// <summary>The log has every entry, and there is no Raft snapshot.</summary>
    New,

    /// <summary>Most data is only in the database.</summary>
    Restored,

    /// <summary>etcd wrote most data. Both programs have taken Raft snapshots.</summary>
    TakenOver,
}

/// <summary>One experiment of the fault matrix.</summary>
internal sealed record Cell(Target Target, Fault Fault, Role Role, Moment Moment, Origin Origin)
{
    public static IReadOnlyList<Cell> All { get; } =
    [
        .. from target in Target.All
           from fault in target.Faults
           from role in Enum.GetValues<Role>()
           from moment in Enum.GetValues<Moment>()
           from origin in Enum.GetValues<Origin>()
           let cell = new Cell(target, fault, role, moment, origin)
           where cell.Exists
           select cell,
    ];

    public string Name { get; } = $"{Target.Name}.{Word(Fault)}.{Word(Role)}.{Word(Moment)}.{Word(Origin)}";

    public int MemberCount => Role == Role.Sole ? 1 : 3;

    public bool IsStopped => Moment is Moment.Stopped or Moment.Behind;

    public bool IsInLog => Target.Name.StartsWith("log", StringComparison.Ordinal);

    public bool FailsReads => Fault is Fault.PassingReadError or Fault.LastingReadError;

    public bool FailsWrites => Fault is Fault.WriteError or Fault.FullDisk;

    /// <summary>The files are those of a sound member at an earlier time, and no running peer knows better.</summary>
    public bool IsUndetectable => Role is Role.Sole or Role.All or Role.Decider && (Target.Name, Fault) switch
    {
        ("data-dir", Fault.Older or Fault.Empty or Fault.Missing) => true,
        ("log-dir" or "log-last", Fault.Older) => Moment == Moment.Behind,
        ("log-end-block" or "log-end-entry", Fault.Zeros or Fault.Older) => Moment == Moment.Behind,
        _ => false,
    };

    /// <summary>Every copy of a needed row, of the database or of the log's end is destroyed. No member can know that
    /// nothing is lost, so kv-node waits for a person, even where etcd goes on and is right.</summary>
    public bool NeedsPerson => Role is Role.Sole or Role.All && Fault <= Fault.Older
        && (Target.Name is "snap-dir" or "log-dir" or "log-last" or "log-block" or "log-end-block" or "log-end-entry"
            || (Moment == Moment.Stopped && Target.Name is "db-index" or "db-member"));

    private bool Exists => (Role != Role.Decider || IsStopped)
        && (Moment != Moment.Behind || (IsInLog && Role == Role.Decider && Fault <= Fault.Older))
        && (Target.Name != "snap" || Origin != Origin.New || FailsWrites)
        && (Moment != Moment.Cached || Target.Name == "db-leaf" || (Target.Name == "data-dir" && FailsReads));

    /// <summary>Each third of this order has every other combination once, with one of the origins.</summary>
    public static Cell[] Shuffled(int seed)
    {
        Cell[] cells = [.. All];
        new Random(seed).Shuffle(cells);
        return
        [
            .. cells.GroupBy(cell => (cell.Target, cell.Fault, cell.Role, cell.Moment))
                .SelectMany(origins => origins.Index()).OrderBy(each => each.Index).Select(each => each.Item),
        ];
    }

    public static string Word(Enum value) => JsonNamingPolicy.KebabCaseLower.ConvertName(value.ToString());
}
