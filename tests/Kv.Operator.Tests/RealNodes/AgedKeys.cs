using System.Security.Cryptography;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Operator.Members;
using Kv.Operator.Tests.Scenarios;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Values of 1 to 7 kB, with as many random updates and frequent compactions. Each compaction frees scattered
/// pages for the next writes, so the tree does not lie in the file's order.</summary>
internal sealed class AgedKeys(ScenarioCluster cluster)
{
    private const string Prefix = "aged/";
    private const int KeysPerRound = 64;
    private const int RoundsPerCompaction = 16;
    private const int KeysPerPage = 256;

    private readonly Random _random = new(1);
    private int _count;

    private static DateTime Deadline => DateTime.UtcNow + TimeSpan.FromMinutes(1);

    /// <summary>Writes until a member's database has this size.</summary>
    /// <returns>The status of that member.</returns>
    public async Task<StatusResponse> FillAsync(long bytes)
    {
        for (int round = 1; ; round++)
        {
            Assert.True(_count * 1000L < bytes, "The database does not grow with its keys.");
            await PutAsync(Enumerable.Range(_count, KeysPerRound));
            _count += KeysPerRound;
            long revision = await PutAsync(Enumerable.Range(0, KeysPerRound).Select(_ => _random.Next(_count)));
            if (round % RoundsPerCompaction == 0)
                await CompactAsync(revision);
            StatusResponse largest = await LargestAsync();
            if (largest.DbSize >= bytes)
                return largest;
        }
    }

    /// <summary>Asserts that no key is missing, and returns a hash of the keys, values and revisions.</summary>
    public async Task<string> DigestAsync()
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        for (int first = 0; first < _count; first += KeysPerPage)
        {
            var range = new RangeRequest { Key = KeyOf(first), RangeEnd = KeyOf(first + KeysPerPage) };
            RangeResponse page = await AskAsync(client => client.RangeAsync(range, deadline: Deadline));
            Assert.Equal(Math.Min(KeysPerPage, _count - first), page.Kvs.Count);
            foreach (IMessage row in page.Kvs)
                hash.AppendData(row.ToByteArray());
        }

        return Convert.ToHexString(hash.GetHashAndReset());
    }

    /// <summary>Gives the keys with these numbers new values, and returns the revision.</summary>
    public async Task<long> PutAsync(IEnumerable<int> numbers)
    {
        var txn = new TxnRequest();
        foreach (int number in numbers.Distinct())
        {
            var value = ByteString.CopyFrom(RandomNumberGenerator.GetBytes(_random.Next(1000, 7000)));
            txn.Success.Add(new RequestOp { RequestPut = new PutRequest { Key = KeyOf(number), Value = value } });
        }

        return (await AskAsync(client => client.TxnAsync(txn, deadline: Deadline))).Header.Revision;
    }

    private static ByteString KeyOf(int number) => ByteString.CopyFromUtf8($"{Prefix}{number:d8}");

    private async Task CompactAsync(long revision)
    {
        try
        {
            var request = new CompactionRequest { Revision = revision, Physical = true };
            await AskAsync(client => client.CompactAsync(request, deadline: Deadline));
        }
        catch (RpcException exception) when (exception.StatusCode == StatusCode.OutOfRange)
        {
            // An attempt whose response was lost has compacted already.
        }
    }

    private async Task<StatusResponse> LargestAsync()
    {
        var largest = new StatusResponse();
        foreach (MemberEndpoint member in cluster.Serving())
        {
            StatusResponse status = await new Maintenance.MaintenanceClient(cluster.Channels.For(member))
                .StatusAsync(new StatusRequest(), deadline: Deadline);
            largest = status.DbSize > largest.DbSize ? status : largest;
        }

        return largest;
    }

    private Task<T> AskAsync<T>(Func<KV.KVClient, AsyncUnaryCall<T>> ask) => cluster.AskAsync(
        invoker => ask(new KV.KVClient(invoker)),
        ScenarioCluster.WaitTimeout,
        failure => failure.StatusCode != StatusCode.OutOfRange);
}
