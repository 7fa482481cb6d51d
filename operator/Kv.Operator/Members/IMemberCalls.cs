using Grpc.Core;

namespace Kv.Operator.Members;

/// <summary>Sends an arbitrary gRPC call to a member, authenticated as the operator's user.</summary>
public interface IMemberCalls
{
    /// <summary>Sends the call, and logs in first if necessary.</summary>
    /// <param name="what">The operation, as it follows "could not" in the error message, such as "list the
    /// users".</param>
    /// <exception cref="MemberCallException">The call failed.</exception>
    Task<T> CallAsync<T>(
        MemberEndpoint member,
        string what,
        Func<CallInvoker, CallOptions, Task<T>> send,
        CancellationToken cancellationToken);
}
