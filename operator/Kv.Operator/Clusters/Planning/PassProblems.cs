using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Planning;

/// <summary>The problems that a pass has met while it prepared and observed a cluster. The plan's rules do not know
/// these problems, so <see cref="StepChooser"/> combines them with the action that the rules choose.</summary>
internal sealed record PassProblems
{
    /// <summary>The problem with a Service, a certificate or another shared object, as a blocked action or a wait; null
    /// if all those objects are in order.</summary>
    public ClusterAction? OfPreparation { get; init; }

    /// <summary>Whether the operator could not read the certificates that it needs to ask the members.</summary>
    public bool LacksCertificates { get; init; }

    /// <summary>The message for the status if a member has denied the operator access; otherwise null.</summary>
    public string? Denial { get; init; }

    /// <summary>Whether the members serve their clients while the operator can learn nothing from any member, for
    /// example because they reject its login.</summary>
    public bool IsLockedOut { get; init; }
}
