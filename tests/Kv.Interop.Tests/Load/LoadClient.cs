using System.Diagnostics;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Wire;
using Mvccpb;

namespace Kv.Interop.Tests.Load;

/// <summary>A client that runs a sequential mix of key and lease operations on random members. Its responses are
/// recorded for comparison with the watch events.</summary>
internal sealed class LoadClient(int number, KnownMembers members, WatchedHistory history, Random random)
{
    public const string Expiring = "expiring/";

    private const int Keys = 100;
    private const int NotFound = 5;

    // etcd's minimum TTL for an election timeout of one second.
    private const long ShortestTtl = 2;
    private const long LongTtl = 600;

    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(8);

    private readonly Dictionary<string, long> _seen = [];
    private int _made;

    /// <summary>Requests that were answered.</summary>
    public int Answered { get; private set; }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(Pace);
        while (!cancellationToken.IsCancellationRequested)
        {
            await StepAsync();
            await timer.WaitForNextTickAsync(CancellationToken.None);
        }
    }

    private Task StepAsync() => random.Next(40) switch
    {
        < 14 => PutAsync(NextKey(), lease: 0),
        < 18 => DeleteAsync(NextKey()),
        < 28 => SwapAsync(NextKey(), NextKey()),
        < 38 => GetAsync(NextKey()),
        38 => UseLeaseAsync(),
        _ => LetExpireAsync(),
    };

    private async Task PutAsync(string key, long lease)
    {
        long before = history.Acknowledged;
        PutRequest put = Put(key);
        put.Lease = lease;
        PutResponse answer = await AskAsync<PutResponse>("KV/Put", put);
        Check("a put", answer.Header.Revision, before + 1);
        var made = new KeyValue { Value = put.Value, ModRevision = answer.Header.Revision };
        history.Note(answer.Header.Revision, key, made);
    }

    private async Task DeleteAsync(string key)
    {
        long before = history.Acknowledged;
        var request = new DeleteRangeRequest { Key = ByteString.CopyFromUtf8(key) };
        DeleteRangeResponse answer = await AskAsync<DeleteRangeResponse>("KV/DeleteRange", request);
        Check("a deletion", answer.Header.Revision, before + answer.Deleted);
        history.Note(answer.Header.Revision, key, keyValue: null);
    }

    private async Task GetAsync(string key)
    {
        long before = history.Acknowledged;
        RangeResponse answer = await AskAsync<RangeResponse>("KV/Range", Get(key));
        Check("a read", answer.Header.Revision, before);
        NoteFound(answer.Header.Revision, key, answer);
    }

    // Puts two keys if the first is unchanged since this client last saw it; otherwise reads it for the next attempt.
    private async Task SwapAsync(string key, string other)
    {
        long before = history.Acknowledged;
        long compared = _seen.GetValueOrDefault(key);
        PutRequest first = Put(key);
        PutRequest second = Put(other + "/pair");
        var request = new TxnRequest
        {
            Compare =
            {
                new Compare { Key = first.Key, Target = Compare.Types.CompareTarget.Mod, ModRevision = compared },
            },
            Success = { new RequestOp { RequestPut = first }, new RequestOp { RequestPut = second } },
            Failure = { new RequestOp { RequestRange = Get(key) } },
        };
        TxnResponse answer = await AskAsync<TxnResponse>("KV/Txn", request);
        long revision = answer.Header.Revision;
        Check("a transaction", revision, answer.Succeeded ? before + 1 : before);
        if (answer.Succeeded)
        {
            history.Note(revision, key, new KeyValue { Value = first.Value, ModRevision = revision });
            history.Note(revision, other + "/pair", new KeyValue { Value = second.Value, ModRevision = revision });
            _seen[key] = revision;
            return;
        }

        NoteFound(revision, key, answer.Responses[0].ResponseRange);
        if (_seen[key] == compared)
            history.Fail($"{key} is at {compared} as compared, and the comparison failed: {answer}");
    }

    // Grants, renews and queries the lease through random members, which all forward to the leader.
    private async Task UseLeaseAsync()
    {
        LeaseGrantResponse granted =
            await AskAsync<LeaseGrantResponse>("Lease/LeaseGrant", new LeaseGrantRequest { TTL = LongTtl });
        string key = $"leased/{number}";
        await PutAsync(key, granted.ID);
        LeaseKeepAliveResponse kept = await AskAsync<LeaseKeepAliveResponse>(
            "Lease/LeaseKeepAlive", new LeaseKeepAliveRequest { ID = granted.ID });
        LeaseTimeToLiveResponse left = await AskAsync<LeaseTimeToLiveResponse>(
            "Lease/LeaseTimeToLive", new LeaseTimeToLiveRequest { ID = granted.ID, Keys = true });
        if (kept.TTL != LongTtl)
            history.Fail($"a lease of {LongTtl} s is kept alive: {kept}");
        if (left.GrantedTTL != LongTtl || left.TTL < LongTtl / 2 || left.Keys.Count != 1)
            history.Fail($"a lease of {LongTtl} s with a key is asked for: {left}");
        await RevokeAsync(granted.ID);
        await GetAsync(key);
        if (_seen[key] != 0)
            history.Fail($"{key} outlived its lease, which was revoked");
    }

    private async Task RevokeAsync(long lease)
    {
        try
        {
            await AskAsync<LeaseRevokeResponse>("Lease/LeaseRevoke", new LeaseRevokeRequest { ID = lease });
        }
        catch (ApiException refusal) when (refusal.Code == NotFound)
        {
            // Already revoked: the first response was lost and the request was retried.
        }
    }

    private async Task LetExpireAsync()
    {
        long start = Stopwatch.GetTimestamp();
        LeaseGrantResponse granted =
            await AskAsync<LeaseGrantResponse>("Lease/LeaseGrant", new LeaseGrantRequest { TTL = ShortestTtl });
        try
        {
            await PutAsync($"{Expiring}{number}/{_made}", granted.ID);
        }
        catch (ApiException refusal)
            when (refusal.Code == NotFound && Stopwatch.GetElapsedTime(start).TotalSeconds >= ShortestTtl)
        {
            // A leader change delayed the put until the lease had expired.
        }
    }

    private async Task<T> AskAsync<T>(string method, IMessage request)
        where T : IMessage<T>, new()
    {
        T answer = await members.AskAsync<T>(random.Next(1000), method, request);
        Answered++;
        return answer;
    }

    private void NoteFound(long revision, string key, RangeResponse answer)
    {
        KeyValue? keyValue = answer.Kvs.FirstOrDefault();
        _seen[key] = keyValue?.ModRevision ?? 0;
        history.Note(revision, key, keyValue);
    }

    private void Check(string what, long revision, long revisionMin)
    {
        if (revision < revisionMin)
            history.Fail($"{what} was answered at {revision}, after somebody had been told of {revisionMin}");
    }

    private string NextKey() => $"load/{random.Next(Keys)}";

    private PutRequest Put(string key) => new()
    {
        Key = ByteString.CopyFromUtf8(key),
        Value = ByteString.CopyFromUtf8($"{number}.{++_made}"),
    };

    private static RangeRequest Get(string key) => new() { Key = ByteString.CopyFromUtf8(key) };
}
