namespace Kv.Server.Configuration;

/// <summary>The type of a flag's value.</summary>
public enum FlagKind
{
    Text,
    Switch,

    /// <summary>A whole number that may be negative.</summary>
    Number,

    /// <summary>A whole number of 0 or more.</summary>
    Count,

    /// <summary>Go's form: <c>1h30m</c>, <c>100ms</c>.</summary>
    Duration,

    /// <summary>URLs with host and port, separated by commas.</summary>
    Urls,

    /// <summary>Words separated by commas.</summary>
    List,
}

/// <summary>How this server treats a flag when it is set.</summary>
public enum FlagState
{
    Implemented,

    /// <summary>Accepted, with a notice that it has no effect. Ignoring it does not reduce safety.</summary>
    Ignored,

    /// <summary>Selects a way to find the cluster that kv-node lacks. Ignored if the member has data, refused
    /// otherwise.</summary>
    Unsupported,

    /// <summary>Obsolete in etcd, which still accepts it.</summary>
    Removed,

    /// <summary>An older name of another flag.</summary>
    Former,

    /// <summary>Removed from etcd after 3.4 or 3.5, together with its feature. Accepted with a warning.</summary>
    Gone,
}

/// <summary>One row of <see cref="FlagTable"/>. It describes a flag for the parser, the help text, the documentation
/// and the environment reader.</summary>
public sealed record Flag(string Group, string Name, FlagKind Kind, string Default, string Description)
{
    public FlagState State { get; init; }

    /// <summary>Why it is ignored or not supported.</summary>
    public string Reason { get; init; } = "";

    /// <summary>The current name of a renamed flag.</summary>
    public string? Successor { get; init; }

    /// <summary>The allowed values. Empty allows any.</summary>
    public IReadOnlyList<string> Choices { get; init; } = [];

    /// <summary>Whether its value must not be logged.</summary>
    public bool IsSecret { get; init; }

    public string EnvironmentName { get; } =
        FlagTable.EnvironmentPrefix + Name.ToUpperInvariant().Replace('-', '_');

    /// <summary>A value of this flag as it may appear in a message.</summary>
    public string Show(string text) => IsSecret && text.Length > 0 ? "..." : text;
}
