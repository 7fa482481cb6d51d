using Grpc.Core;

namespace Kv.Grpc;

/// <summary>A token that propagates nothing. Child calls must be given their deadline and cancellation token
/// explicitly.</summary>
internal sealed class CallPropagationToken : ContextPropagationToken
{
    public static readonly CallPropagationToken Instance = new();
}
