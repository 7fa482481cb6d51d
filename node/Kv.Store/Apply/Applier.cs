using Etcdserverpb;
using Google.Protobuf;

namespace Kv.Store;

/// <summary>Applies requests from the log to the store, on the apply thread.
/// <para>Applying must be deterministic on every member and release. It may depend only on the entry and on the state
/// from earlier entries: never on flags, clocks, randomness, file history, peer health or whether a client is waiting.
/// Checks that need those run before the proposal and put their results into the entry, such as a password's salt, a
/// lease's TTL or the learner limit.</para>
/// <para>Checks run in etcd's order: the CORRUPT alarm, the NOSPACE alarm, permissions, then the request itself.
/// </para></summary>
public sealed class Applier(StoreParts parts, ulong clusterId, ulong memberId)
{
    private readonly AuthApplier _auth = new(parts.Auth, parts.Tokens);
    private readonly ClusterApplier _cluster = new(parts.Members, parts.Alarms);
    private readonly ApplyChecks _checks = new(parts);

    /// <summary>Applies an entry and writes the response to <paramref name="reply"/>, which is null if no client is
    /// waiting.</summary>
    public KvError Apply(
        ulong index, ulong term, ReadOnlySpan<byte> entry, Reply? reply, EntryRules rules = EntryRules.Etcd)
    {
        // A leader starts its term with an empty entry.
        if (entry.IsEmpty)
            return KvError.None;
        if (!LoggedRequest.TryParse(entry, out LoggedRequest request) || request.Field == 0)
            return _cluster.ApplyV2(index, entry);

        KvError error = _checks.Check(request);
        if (error != KvError.None)
            return error;
        var header = new ReplyHeader(clusterId, memberId, term);
        error = request.Field switch
        {
            LoggedRequest.PutField => parts.Kv.Put(request.Body, header, reply?.Writer),
            LoggedRequest.TxnField => parts.Kv.Txn(request.Body, header, reply?.Writer),
            LoggedRequest.DeleteRangeField => parts.Kv.DeleteRange(request.Body, header, reply?.Writer),
            _ => ApplyDecoded(index, Decode(index, entry), rules, reply),
        };
        reply?.Revision = parts.Kv.CurrentRevision;
        if (request.Field == LoggedRequest.TxnField)
            reply?.TxnPath = parts.Kv.CopyTxnPath();
        return error;
    }

    private static InternalRaftRequest Decode(ulong index, ReadOnlySpan<byte> entry)
    {
        try
        {
            return InternalRaftRequest.Parser.ParseUntrusted(entry);
        }
        catch (InvalidProtocolBufferException fault)
        {
            throw DamagedEntry.Of(index, $"the entry is not a valid request: {fault.Message}");
        }
    }

    private KvError ApplyDecoded(ulong index, InternalRaftRequest request, EntryRules rules, Reply? reply)
    {
        IMessage? answer = null;
        KvError error;
        if (request.Compaction is { } compaction)
            error = parts.Kv.Compact(compaction.Revision);
        else if (request.LeaseGrant is { } grant)
            error = Grant(grant, out answer);
        else if (request.LeaseRevoke is { } revoke)
            error = Revoke(revoke.ID);
        else if (request.LeaseCheckpoint is { } checkpoint)
            error = Checkpoint(checkpoint);
        else if (request.Alarm is { } alarm)
            error = _cluster.ApplyAlarm(alarm, out answer);
        else if (!_cluster.TryApply(index, request, out error))
            error = ApplyAuth(new GlobalEntryId(clusterId, index), request, rules, out answer);

        reply?.Message = answer;
        return error;
    }

    // Read-only requests, such as auth_user_get, need no action here.
    private KvError ApplyAuth(
        in GlobalEntryId place, InternalRaftRequest request, EntryRules rules, out IMessage? answer) =>
        _auth.TryApply(place, request, rules, out KvError error, out answer) ? error : KvError.None;

    private KvError Grant(LeaseGrantRequest request, out IMessage? answer)
    {
        KvError error = parts.Leases.Grant(request.ID, request.TTL, out long granted);
        answer = new LeaseGrantResponse { ID = request.ID, TTL = granted };
        return error;
    }

    // Deletes all of the lease's keys in one revision, and then the lease itself.
    private KvError Revoke(long id)
    {
        if (!parts.Leases.TryGetKeys(id, out byte[][]? keys))
            return KvError.LeaseNotFound;
        parts.Kv.DeleteKeys(Consume(keys));
        return parts.Leases.Remove(id);
    }

    // Each key becomes garbage once it is deleted. Its tombstone takes less memory, so a revocation always fits.
    private static IEnumerable<byte[]> Consume(byte[][] keys)
    {
        for (int index = 0; index < keys.Length; index++)
        {
            yield return keys[index];
            keys[index] = [];
        }
    }

    private KvError Checkpoint(LeaseCheckpointRequest request)
    {
        foreach (LeaseCheckpoint checkpoint in request.Checkpoints)
            parts.Leases.Checkpoint(checkpoint.ID, checkpoint.RemainingTTL);
        return KvError.None;
    }
}
