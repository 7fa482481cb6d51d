namespace Kv.Operator.Api;

/// <summary>How soon a person must act on a problem, the most urgent first.</summary>
public static class Urgencies
{
    /// <summary>Clients are refused, or data is lost or about to be.</summary>
    public const string Now = nameof(Now);

    /// <summary>Clients are served, but a protection such as a backup or a spare member is missing.</summary>
    public const string Today = nameof(Today);

    /// <summary>Nothing is missing yet, but it will be unless a person acts within days.</summary>
    public const string Soon = nameof(Soon);

    /// <summary>No person has to act. This is the value of status.attention for an empty list of problems.</summary>
    public const string None = nameof(None);
}
