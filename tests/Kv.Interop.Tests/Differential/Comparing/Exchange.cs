using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;

namespace Kv.Interop.Tests.Differential;

/// <summary>A request, and the answer that the model has given to it.</summary>
/// <param name="RevisionBefore">The model's revision before the request.</param>
internal sealed record Exchange(IMessage Request, Answer Expected, long RevisionBefore)
{
    /// <summary>Whether the request can change the store.</summary>
    public bool IsWrite => Request switch
    {
        TxnRequest txn => OperationsOf(txn).Any(operation => operation.RequestRange is null),
        PutRequest or DeleteRangeRequest or CompactionRequest or LeaseGrantRequest or LeaseRevokeRequest => true,
        _ => false,
    };

    /// <summary>Whether a member may answer from its own state, even if it lags behind the leader.</summary>
    public bool MayBeStale => Request switch
    {
        RangeRequest range => range.Serializable,
        TxnRequest txn => OperationsOf(txn).All(operation => operation.RequestRange is { Serializable: true }),
        _ => !IsWrite,
    };

    public bool Compacts => Request is CompactionRequest && Expected.Succeeded;

    /// <summary>Whether this is a write that is refused because it reads at a compacted or future revision.</summary>
    public bool IsRefusedForRevision => Request is TxnRequest && IsWrite && Expected.Code == StatusCode.OutOfRange;

    /// <summary>Whether the answer is the error that this request gets once an earlier attempt has succeeded.</summary>
    public bool IsRefusedAsRepeated(Answer answer) => Expected.Succeeded && answer.Detail == Request switch
    {
        CompactionRequest => "etcdserver: mvcc: required revision has been compacted",
        LeaseGrantRequest => "etcdserver: lease already exists",
        LeaseRevokeRequest => "etcdserver: requested lease not found",
        _ => null,
    };

    public void MustMatch(Answer actual, Server server)
    {
        if (actual != Expected)
            Assert.Fail($"{server} differs from the model.\n{this}\n{Difference.Describe($"{Expected}", $"{actual}")}");
    }

    public override string ToString() => $"at revision {RevisionBefore}: {Request.Descriptor.Name} {Request}";

    private static IEnumerable<RequestOp> OperationsOf(TxnRequest txn) => txn.Success.Concat(txn.Failure);
}
