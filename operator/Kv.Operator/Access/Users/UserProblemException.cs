namespace Kv.Operator.Access.Users;

/// <summary>A KvUser cannot be set up until its owner corrects a problem or a prerequisite is met.</summary>
public sealed class UserProblemException(string reason, string message) : Exception(message)
{
    /// <summary>The reason to show in the KvUser's Ready condition.</summary>
    public string Reason => reason;
}
