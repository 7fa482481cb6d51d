using Etcdserverpb;
using Google.Protobuf;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Store;

public sealed class DuplicateKeysTests
{
    private const int OperationsMax = 1_000_000;

    /// <summary>The model compares each put with every other write, and copies the writes of a nested transaction into
    /// its parent, as etcd does.</summary>
    [Theory]
    [Seeds(20)]
    public void A_transaction_gets_the_verdict_of_a_model_that_compares_all_pairs(int seed)
    {
        const int Transactions = 1000;
        var random = new Random(seed);
        int refused = 0;
        for (int count = 0; count < Transactions; count++)
        {
            TxnRequest txn = RandomTxn(random, letters: random.Next(2, 26), depth: random.Next(5));
            bool isValid = Collect(txn.Success) is not null && Collect(txn.Failure) is not null;

            KvError verdict = RequestChecks.Txn(txn.ToByteArray(), OperationsMax);

            if (verdict != (isValid ? KvError.None : KvError.DuplicateKey))
                Assert.Fail($"{verdict} for {txn}");
            refused += isValid ? 0 : 1;
        }

        Assert.InRange(refused, Transactions / 10, Transactions * 9 / 10);
    }

    /// <summary>Each shape takes well under a second. A comparison of all pairs would take a quarter of an hour.
    /// </summary>
    [Theory]
    [InlineData("keys")]
    [InlineData("ranges")]
    [InlineData("nested")]
    public async Task Many_deletions_and_puts_are_not_compared_in_pairs(string shape)
    {
        var txn = new TxnRequest();
        for (int number = 0; number < 300_000; number++)
        {
            string key = $"/{number:D7}/";
            RequestOp[] rename = [Some.Op(Some.Delete(key + "a", shape == "keys" ? "" : key + "b")), PutOf(key + "b")];
            txn.Success.Add(shape == "nested" ? [Some.Op(Some.Txn(rename))] : rename);
        }

        Assert.Equal(KvError.None, await CheckAsync(txn));
        txn.Success.Add(PutOf("/0123456/a"));
        Assert.Equal(KvError.DuplicateKey, await CheckAsync(txn));
    }

    private static Task<KvError> CheckAsync(TxnRequest txn) =>
        Task.Run(() => RequestChecks.Txn(txn.ToByteArray(), OperationsMax)).WaitAsync(Eventually.Deadline);

    private static RequestOp PutOf(string key) => Some.Op(Some.Put(key));

    private static TxnRequest RandomTxn(Random random, int letters, int depth)
    {
        return new TxnRequest { Success = { Branch() }, Failure = { Branch() } };

        RequestOp[] Branch() => [.. Enumerable.Range(0, random.Next(5)).Select(_ => Some.Op(Operation()))];

        IMessage Operation() => random.Next(depth > 0 ? 12 : 8) switch
        {
            < 4 => Some.Put(Key()),
            4 => Some.Delete(Key()),
            5 => Some.Delete(Key(), Key()),
            6 => Some.Delete(Key(), random.Next(2) == 0 ? "\0" : "b"),
            7 => Some.Range(Key()),
            _ => RandomTxn(random, letters, depth - 1),
        };

        // A key with a final zero is the direct successor of the key without it.
        string Key() => (char)('a' + random.Next(letters)) + (random.Next(4) == 0 ? "\0" : "");
    }

    // Returns null for a duplicate.
    private static Writes? Collect(IList<RequestOp> branch)
    {
        var writes = new Writes([], [.. branch.Select(each => each.RequestDeleteRange).OfType<DeleteRangeRequest>()]);
        foreach (TxnRequest nested in branch.Select(each => each.RequestTxn).OfType<TxnRequest>())
        {
            if (Collect(nested.Success) is not { } then || Collect(nested.Failure) is not { } otherwise)
                return null;
            if (!then.Puts.Union(otherwise.Puts).All(writes.TryPut))
                return null;
            writes.Deletions.AddRange([.. then.Deletions, .. otherwise.Deletions]);
        }

        IEnumerable<PutRequest> puts = branch.Select(each => each.RequestPut).OfType<PutRequest>();
        return puts.All(put => writes.TryPut(put.Key)) ? writes : null;
    }

    private sealed record Writes(HashSet<ByteString> Puts, List<DeleteRangeRequest> Deletions)
    {
        public bool TryPut(ByteString key) => !Deletions.Exists(deletion => Covers(deletion, key)) && Puts.Add(key);

        // An open end is the byte zero, which etcd compares like any other end. So such a range covers nothing.
        private static bool Covers(DeleteRangeRequest deletion, ByteString key) => deletion.RangeEnd.IsEmpty
            ? deletion.Key == key
            : deletion.Key.Span.SequenceCompareTo(key.Span) <= 0
                && key.Span.SequenceCompareTo(deletion.RangeEnd.Span) < 0;
    }
}
