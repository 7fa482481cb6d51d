using System.Net;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Members;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Injects faults into the operator's calls: errors, lost requests or responses, and crashes. Every call
/// passes through here, so safety invariants are checked here too.</summary>
public sealed class CallFaultInjector
{
    /// <summary>Chooses the fault for a call; null injects none.</summary>
    public Func<Call, CallFault>? Strike { get; set; }

    /// <summary>Selects the calls that fail with 403.</summary>
    public Func<Call, bool>? Forbid { get; set; }

    /// <summary>Called before each write takes effect. Throws if the write violates a safety invariant.</summary>
    public Action<Call>? CheckInvariants { get; set; }

    /// <summary>The number of applied writes, by kind.</summary>
    public Dictionary<string, int> Writes { get; } = [];

    public int WriteCount => Writes.Values.Sum();

    public int Reads { get; private set; }

    public int CountOf(string what) => Writes.GetValueOrDefault(what);

    public T Read<T>(Call call, Func<T> look) => Run(call with { IsWrite = false }, () =>
    {
        Reads++;
        return look();
    });

    public T Write<T>(Call call, Func<T> effect) => Run(call, () =>
    {
        CheckInvariants?.Invoke(call);
        T result = effect();
        Writes[call.What] = Writes.GetValueOrDefault(call.What) + 1;
        return result;
    });

    private T Run<T>(Call call, Func<T> effect)
    {
        if (Forbid?.Invoke(call) == true)
            throw Refusal(HttpStatusCode.Forbidden, StatusReason.Forbidden, call);
        CallFault fault = Strike?.Invoke(call) ?? CallFault.None;
        Die(fault == CallFault.DiesBefore, call, "before");
        if (fault is CallFault.Conflict or CallFault.ServerFault or CallFault.Busy or CallFault.LostBefore)
            throw FailureOf(call, fault);
        T answer = effect();
        Die(fault == CallFault.DiesAfter, call, "after");
        return fault == CallFault.LostAfter ? throw FailureOf(call, fault) : answer;
    }

    private static void Die(bool isDying, Call call, string when)
    {
        if (isDying)
            throw new OperatorDiedException($"{call.What}, {when}");
    }

    private static Exception FailureOf(Call call, CallFault fault) => (call.IsToMember, fault) switch
    {
        (true, _) => new MemberCallException($"{call.What}: {fault}"),
        (_, CallFault.Conflict) => Refusal(HttpStatusCode.Conflict, StatusReason.Conflict, call),
        (_, CallFault.ServerFault) => Refusal(HttpStatusCode.InternalServerError, StatusReason.InternalError, call),
        (_, CallFault.Busy) => Refusal(HttpStatusCode.TooManyRequests, StatusReason.TooManyRequests, call),
        (_, CallFault.LostBefore) => new HttpRequestException($"{call.What} did not arrive."),
        _ => new TimeoutException($"{call.What} was not answered."),
    };

    private static KubernetesException Refusal(HttpStatusCode code, string reason, Call call) =>
        new(new V1Status { Code = (int)code, Reason = reason, Message = $"{call.What} was struck" }, "memory");
}
