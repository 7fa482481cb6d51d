namespace Kv.Operator.Access.Certificates;

/// <summary>Decides when to rotate a cluster's CA and renew its certificates, from their state and the current time.
/// </summary>
public static class AuthorityPlan
{
    public static TimeSpan AuthorityLife { get; } = TimeSpan.FromDays(3650);

    public static TimeSpan LeafLife { get; } = TimeSpan.FromDays(90);

    /// <summary>The default delay between the steps of a CA rotation. The delay must let every process reload its
    /// certificates, and kubelets update mounted Secrets within 90 seconds.</summary>
    public static TimeSpan DefaultSettling { get; } = TimeSpan.FromMinutes(5);

    /// <summary>Whether a certificate has passed two thirds of its lifetime, and must be renewed. Renewing that early
    /// leaves time to notice a failed renewal.</summary>
    public static bool IsDue(IssuedCertificate certificate, DateTimeOffset now) =>
        now >= certificate.NotBefore + ((certificate.NotAfter - certificate.NotBefore) * 2 / 3);

    /// <summary>Returns the state after the next CA rotation step, or the same state if no step is due.</summary>
    /// <param name="isKnown">Whether all of the cluster's Secrets already reflect <paramref name="state"/>. The delay
    /// before the next step starts only then, because the processes that use a Secret which was written late would
    /// otherwise be unable to connect to the rest.</param>
    /// <param name="isAsked">Whether a user requested an early rotation.</param>
    /// <param name="awaitsClients">Whether the next step would cut clients off; see <see cref="RotationWait"/>.</param>
    /// <param name="make">Creates the new CA when a rotation begins.</param>
    public static AuthorityState Step(
        AuthorityState state,
        bool isKnown,
        bool isAsked,
        bool awaitsClients,
        DateTimeOffset now,
        TimeSpan settling,
        Func<IssuedCertificate> make)
    {
        // During a rotation, the delay starts again as long as a Secret lacks the present CAs.
        if (!state.IsSteady && !isKnown)
            return state with { StepAt = now };
        bool mayGoOn = now - state.StepAt >= settling && !awaitsClients;
        if (state.Previous is not null)
            return mayGoOn ? state with { Previous = null, StepAt = now } : state;
        if (state.Next is not null)
            return mayGoOn ? state.Switch(now) : state;
        return isAsked || IsDue(state.Current, now) ? state with { Next = make(), StepAt = now } : state;
    }
}
