namespace Kv.Operator.Users;

/// <summary>Something that a person must correct, or that must happen first, before a user can be set up.</summary>
public sealed class UserProblemException(string reason, string message) : Exception(message)
{
    /// <summary>The reason of the Ready condition.</summary>
    public string Reason => reason;
}
