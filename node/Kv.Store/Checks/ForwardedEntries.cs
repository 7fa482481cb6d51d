using System.Text.Json;
using Etcdserverpb;
using Google.Protobuf;

namespace Kv.Store;

/// <summary>Validates entries that other members forward. An entry that cannot be applied would crash every member,
/// again after each restart, so it must never enter the log. etcd has no such check.</summary>
public static class ForwardedEntries
{
    /// <summary>Whether an entry holds a request that can be applied. An empty entry is harmless and is accepted.
    /// </summary>
    public static bool HoldsRequest(ReadOnlySpan<byte> entry)
    {
        if (entry.IsEmpty)
            return true;
        if (!LoggedRequest.TryParse(entry, out LoggedRequest request) || request.Field == 0)
        {
            return V2Change.TryRead(entry, out V2Change? change)
                && (change.Version is not { } v2 || MemberRows.IsVersion(v2));
        }

        return request.Field switch
        {
            LoggedRequest.PutField => RequestChecks.Put(request.Body) == KvError.None,
            LoggedRequest.DeleteRangeField => RequestChecks.DeleteRange(request.Body) == KvError.None,
            LoggedRequest.TxnField => IsTxn(request.Body, RequestChecks.TxnLevelsMax),
            _ => IsOther(entry),
        };
    }

    /// <summary>Whether a membership change has a valid member in its context; see <see cref="MemberJson"/>.</summary>
    public static bool HoldsMember(MemberChange change, ReadOnlySpan<byte> context)
    {
        try
        {
            _ = change == MemberChange.Remove ? null : MemberJson.Decode(context, out _);
            return true;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private static bool IsTxn(ReadOnlySpan<byte> request, int levelsMax)
    {
        var txn = new TxnRequestView(request);
        return levelsMax > 0 && txn.TryCount(out _, out _, out _)
            && AreOperations(txn.Success, levelsMax) && AreOperations(txn.Failure, levelsMax);
    }

    private static bool AreOperations(MessageList operations, int levelsMax)
    {
        foreach (ReadOnlySpan<byte> message in operations)
        {
            bool isSound = RequestOpView.TryRead(message, out RequestOpView operation) && operation.Kind switch
            {
                RequestOpKind.Put => RequestChecks.Put(operation.Request) == KvError.None,
                RequestOpKind.DeleteRange => RequestChecks.DeleteRange(operation.Request) == KvError.None,
                RequestOpKind.Txn => IsTxn(operation.Request, levelsMax - 1),
                _ => true,
            };
            if (!isSound)
                return false;
        }

        return true;
    }

    private static bool IsOther(ReadOnlySpan<byte> entry)
    {
        try
        {
            InternalRaftRequest request = InternalRaftRequest.Parser.ParseUntrusted(entry);
            return request.ClusterMemberAttrSet is not { MemberAttributes: null }
                && (request.ClusterVersionSet is not { } version || MemberRows.IsVersion(version.Ver))
                && (request.DowngradeInfoSet is not { Enabled: true } downgrade || MemberRows.IsVersion(downgrade.Ver));
        }
        catch (InvalidProtocolBufferException)
        {
            return false;
        }
    }
}
