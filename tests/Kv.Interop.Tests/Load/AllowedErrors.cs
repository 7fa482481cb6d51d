using System.Net.Sockets;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;

namespace Kv.Interop.Tests.Load;

/// <summary>The transient errors allowed during leader and membership changes, each with a justification. Any other
/// error fails the test. On Unavailable, clientv3 retries reads but returns the error for writes, which may have been
/// applied.</summary>
internal static class AllowedErrors
{
    private const int Unknown = 2;
    private const int DeadlineExceeded = 4;
    private const int Unavailable = 14;

    private static readonly (int Code, string Detail, bool OfEtcdOnly, string Reason)[] Known =
    [
        (Unavailable, "etcdserver: no leader", false, "an election is under way"),
        (DeadlineExceeded, "context deadline exceeded", false, "the election took longer than a write may wait"),
        (Unavailable, "etcdserver: leader changed", false, "who was asked for the latest revision does not lead now"),
        (Unavailable, "etcdserver: request timed out", false,
            "passed on to a leader that was giving up its office, and lost there"),
        (Unavailable, "etcdserver: request timed out, possibly due to previous leader failure", false,
            "passed on to a leader that is gone"),
        (Unavailable, "etcdserver: request timed out, possibly due to connection lost", true,
            "passed on and lost, and its connection to the leader of now is younger than that"),
        (Unavailable, "etcdserver: rpc not supported for learner", false,
            "the others have made it a voter, and it has yet to hear of that"),
        (Unavailable, "etcdserver: server stopped", false, "the member was removed while it worked on the request"),
        (Unknown, "raft proposal dropped", true,
            "a leader that hands over takes no writes; etcd does not translate it"),
        (Unknown, "raft: stopped", true, "the member was removed; etcd does not translate it"),
    ];

    /// <param name="isLeaving">Whether the member is being removed, and so may exit before it responds.</param>
    public static bool Cover(NodeProgram program, Exception fault, bool isLeaving) => fault switch
    {
        ApiException { Code: < 0 } => isLeaving,
        ApiException refusal => Known.Any(each =>
            each.Code == refusal.Code && each.Detail == refusal.Detail && !(each.OfEtcdOnly && program.IsOurs)),
        HttpRequestException or IOException or SocketException => isLeaving,
        _ => false,
    };
}
