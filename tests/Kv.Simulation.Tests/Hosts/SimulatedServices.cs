using System.Buffers;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;
using Kv.Testing;
using Kv.Testing.Linearizability;
using Kv.Testing.Members;
using Request = Kv.Testing.Linearizability.Request;

namespace Kv.Simulation.Tests.Hosts;

/// <summary>Simulates a node's request handlers, with callbacks instead of gRPC and async.</summary>
internal sealed class SimulatedServices(MemberProcess process, AssembledMember member)
{
    private const int TxnOperationsMax = 128;

    private readonly List<Pending> _pending = [];
    private readonly SimulatedLeaseExpiry _leases = new(process, member);
    private ReadBatch? _gathering;

    private MvccStore Store => member.Store.Kv;

    private ReplyHeader Header => new(MemberPlan.ClusterId, member.Id.Value, member.View.Term);

    /// <summary>Serves a KV request.</summary>
    public void Serve(Request request, bool isSerializable, Action<Outcome> reply)
    {
        if (request is { If.Count: 0, Then: [var step] })
            ServeOne(step, isSerializable, reply);
        else if (request.IsRange)
            ServeRange(request, isSerializable, reply);
        else
            ServeTxn(EtcdMessages.ToMessage(request).ToByteArray(), reply);
    }

    /// <summary>Proposes any other request. The reply carries the revision that the response header would have.
    /// </summary>
    public void Serve(InternalRaftRequest request, Action<KvError, long> reply)
    {
        request.Header = new RequestHeader { ID = member.Proposer.NextId() };
        Propose(request.ToByteArray(), (error, applied) => reply(error, applied.Revision));
    }

    /// <summary>Renews a lease. The reply is the TTL, zero if the lease does not exist, or null if the client should
    /// try another member.</summary>
    public void KeepAlive(long lease, Action<long?> reply) => _leases.Renew(lease, reply);

    /// <inheritdoc cref="SimulatedLeaseExpiry.TimeToLive"/>
    public void TimeToLive(long lease, ulong readIndex, Action<long?> reply) =>
        _leases.TimeToLive(lease, readIndex, reply);

    /// <summary>The reply is a read index, or 0 if the round has failed.</summary>
    public void ObtainReadIndex(Action<ulong> reply)
    {
        var batch = new ReadBatch();
        Ask(batch, outcome => reply(outcome == ReadOutcome.Confirmed ? batch.Index : 0));
    }

    public void Change(ConfChangeType type, ulong id, byte[] context, Action<KvError> reply)
    {
        var proposal = new ConfProposal(new ConfChange(member.Ids.Next(), type, new NodeId(id), context));
        if (member.Inbox.TryPost(ReplicaEvent.ProposeChange(proposal)))
            _pending.Add(new Pending(() => proposal.Done.IsCompleted, () => reply(proposal.Done.Result)));
        else
            reply(KvError.TooManyRequests);
    }

    /// <summary>Returns the member list through a linearizable read.</summary>
    public void ListMembers(Action<IReadOnlyList<ClusterMember>?> reply) =>
        Confirm(outcome => reply(outcome == ReadOutcome.Confirmed ? member.Store.Members.Members : null));

    public void MoveLeader(ulong to) => member.Inbox.Post(ReplicaEvent.Transfer(new NodeId(to)));

    /// <summary>Runs lease expiry, which revokes expired leases while this member is the leader.</summary>
    public void KeepLeases() => _leases.Run();

    /// <summary>Invokes the callbacks of completed requests.</summary>
    public void Poll()
    {
        for (int index = 0; index < _pending.Count;)
        {
            if (!_pending[index].IsDone())
            {
                index++;
                continue;
            }

            Pending done = _pending[index];
            _pending.RemoveAt(index);
            done.Finish();
        }
    }

    public void Propose(byte[] entry, Action<KvError, Reply> reply)
    {
        // Do not use a pooled proposal: a real thread may still be delivering its previous result.
        var proposal = new Proposal();
        ValueTask<KvError> outcome = member.Proposer.Propose(proposal, entry);
        long round = proposal.Round;
        if (proposal.IsWaiting(round) && !outcome.IsCompleted)
            _pending.Add(new Pending(() => !proposal.IsWaiting(round), () => reply(proposal.Error, proposal.Reply)));
        else
            reply(outcome.Result, proposal.Reply);
    }

    private void ServeOne(Step step, bool isSerializable, Action<Outcome> reply)
    {
        switch (step)
        {
            case Step.Put put:
                Propose(
                    LoggedRequest.PutField,
                    EtcdMessages.ToMessage(put).ToByteArray(),
                    encoded => EtcdMessages.ToAnswer(PutResponse.Parser.ParseFrom(encoded)),
                    reply);
                break;
            case Step.Delete delete:
                Propose(
                    LoggedRequest.DeleteRangeField,
                    EtcdMessages.ToMessage(delete).ToByteArray(),
                    encoded => EtcdMessages.ToAnswer(DeleteRangeResponse.Parser.ParseFrom(encoded)),
                    reply);
                break;
            case Step.Get get:
                byte[] range = EtcdMessages.ToMessage(get, isSerializable).ToByteArray();
                Read(range, isSerializable, EtcdMessages.ToAnswer, reply);
                break;
            default:
                throw new ArgumentException($"not a request for keys: {step}", nameof(step));
        }
    }

    // Reads or deletes a range of adjacent keys.
    private void ServeRange(Request request, bool isSerializable, Action<Outcome> reply)
    {
        if (request.Then[0] is Step.Delete)
        {
            Propose(
                LoggedRequest.DeleteRangeField,
                EtcdMessages.ToDeleteRange(request).ToByteArray(),
                encoded => EtcdMessages.ToAnswer(request, DeleteRangeResponse.Parser.ParseFrom(encoded)),
                reply);
            return;
        }

        byte[] range = EtcdMessages.ToRange(request, isSerializable).ToByteArray();
        Read(range, isSerializable, response => EtcdMessages.ToAnswer(request, response), reply);
    }

    private void Read(
        byte[] range, bool isSerializable, Func<RangeResponse, Answer> toAnswer, Action<Outcome> reply)
    {
        if (isSerializable)
            reply(Range(range, toAnswer));
        else
            Confirm(outcome => reply(outcome == ReadOutcome.Confirmed ? Range(range, toAnswer) : Failed(outcome)));
    }

    private void ServeTxn(byte[] txn, Action<Outcome> reply)
    {
        KvError error = RequestChecks.Txn(txn, TxnOperationsMax);
        if (error != KvError.None)
            reply(new Outcome(error));
        else if (RequestChecks.IsReadOnly(txn))
            Confirm(outcome => reply(outcome == ReadOutcome.Confirmed ? ReadTxn(txn) : Failed(outcome)));
        else
            Propose(LoggedRequest.TxnField, txn, static encoded => ParseTxn(encoded), reply);
    }

    private void Propose(int field, byte[] request, AnswerParser parse, Action<Outcome> reply)
    {
        byte[] entry =
            LoggedRequest.Encode(field, new ReadOnlySequence<byte>(request), member.Proposer.NextId());
        Propose(entry, (error, answered) => reply(
            error == KvError.None ? new Outcome(error, parse(answered.Writer.TakeEncoded())) : new Outcome(error)));
    }

    /// <summary>Waits for a read index. As in a real node, concurrent reads share one round.</summary>
    public void Confirm(Action<ReadOutcome> confirmed)
    {
        if (member.View.ReadsLocally)
        {
            confirmed(ReadOutcome.Confirmed);
            return;
        }

        if (_gathering is not { IsOpen: true })
        {
            _gathering = new ReadBatch();
            member.Inbox.Post(ReplicaEvent.Read(_gathering));
        }

        Await(_gathering, confirmed);
    }

    /// <summary>Starts a ReadIndex round that is not shared with other reads.</summary>
    public void Ask(ReadBatch batch, Action<ReadOutcome> answered)
    {
        member.Inbox.Post(ReplicaEvent.Read(batch));
        Await(batch, answered);
    }

    private void Await(ReadBatch batch, Action<ReadOutcome> done) =>
        _pending.Add(new Pending(() => batch.Done.IsCompleted, () => done(batch.Done.Result)));

    private Outcome Range(byte[] request, Func<RangeResponse, Answer> toAnswer)
    {
        using RangeReply reply = Store.Range(request, Header);
        if (reply.Error != KvError.None)
            return new Outcome(reply.Error);
        byte[] encoded = new byte[reply.EncodedBytes];
        for (int copied = 0; copied < encoded.Length;)
            copied += reply.CopyTo(encoded.AsSpan(copied));
        return new Outcome(KvError.None, toAnswer(RangeResponse.Parser.ParseFrom(encoded)));
    }

    private Outcome ReadTxn(byte[] request)
    {
        var reply = new ResponseBuffer();
        KvError error = Store.ReadTxn(request, Header, reply, out int _);
        return error == KvError.None ? new Outcome(error, ParseTxn(reply.TakeEncoded())) : new Outcome(error);
    }

    private static Answer ParseTxn(ReadOnlySpan<byte> encoded) =>
        EtcdMessages.ToAnswer(TxnResponse.Parser.ParseFrom(encoded));

    private static Outcome Failed(ReadOutcome outcome) =>
        new(outcome == ReadOutcome.LeaderChanged ? KvError.LeaderChanged : KvError.Timeout);

    private delegate Answer AnswerParser(ReadOnlySpan<byte> encoded);

    private sealed record Pending(Func<bool> IsDone, Action Finish);
}
