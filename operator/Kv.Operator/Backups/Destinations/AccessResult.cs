namespace Kv.Operator.Backups.Destinations;

internal enum AccessOutcome
{
    Running,
    Passed,
    Failed,

    /// <summary>The test cannot run, because the members' image is too old for it.</summary>
    NotTested,
}

/// <summary>The result of the access test, in which a Job tries the permissions of a destination's credentials.
/// </summary>
/// <param name="Since">When the test began to pass, or began to fail.</param>
/// <param name="Message">The explanation for the user.</param>
internal sealed record AccessResult(AccessOutcome Outcome, DateTime? Since, string Message);
