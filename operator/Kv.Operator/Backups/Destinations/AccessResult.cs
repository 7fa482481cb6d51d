namespace Kv.Operator.Backups.Destinations;

internal enum AccessOutcome
{
    Running,
    Passed,
    Failed,

    /// <summary>An operator up to release 10.6.0 has stored that the members' image could not run the test.</summary>
    NotTested,
}

/// <summary>The result of the access test, in which a Job tries the permissions of a destination's credentials.
/// </summary>
/// <param name="Since">When the test began to pass, or began to fail.</param>
/// <param name="Message">The explanation for the user.</param>
internal sealed record AccessResult(AccessOutcome Outcome, DateTime? Since, string Message);
