namespace Kv.Operator.Access.Certificates;

/// <summary>Decides when to rotate a cluster's CA and renew its certificates, from their state and the current time.
/// </summary>
public static class AuthorityPlan
{
    public static TimeSpan AuthorityLife { get; } = TimeSpan.FromDays(3650);

    public static TimeSpan LeafLife { get; } = TimeSpan.FromDays(90);

    /// <summary>Long enough for every process to reload its certificates. Kubelets update mounted Secrets within 90
    /// seconds.</summary>
    public static TimeSpan DefaultSettling { get; } = TimeSpan.FromMinutes(5);

    /// <summary>Renewing at two thirds of the lifetime leaves time to notice a failure.</summary>
    public static bool IsDue(IssuedCertificate certificate, DateTimeOffset now) =>
        now >= certificate.NotBefore + ((certificate.NotAfter - certificate.NotBefore) * 2 / 3);

    /// <summary>Returns the state after the next CA rotation step, or the same state if no step is due.</summary>
    /// <param name="isKnown">Whether all Secrets already match this state. The delay starts only then; otherwise a
    /// Secret that was written late would cut its users off from the others.</param>
    /// <param name="isAsked">Whether a user requested an early rotation.</param>
    /// <param name="settling">The delay between steps.</param>
    /// <param name="make">Creates a CA.</param>
    public static AuthorityState Step(
        AuthorityState state,
        bool isKnown,
        bool isAsked,
        DateTimeOffset now,
        TimeSpan settling,
        Func<IssuedCertificate> make)
    {
        if (!state.IsSteady && !isKnown)
            return state with { StepAt = now };
        bool isSettled = now - state.StepAt >= settling;
        if (state.Previous is not null)
            return isSettled ? new AuthorityState(state.Current) { StepAt = now } : state;
        if (state.Next is { } next)
            return isSettled ? new AuthorityState(next) { Previous = state.Current, StepAt = now } : state;
        return isAsked || IsDue(state.Current, now) ? state with { Next = make(), StepAt = now } : state;
    }
}
