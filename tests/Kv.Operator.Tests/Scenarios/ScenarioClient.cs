using System.Diagnostics;
using Etcdserverpb;
using Grpc.Core;
using Kv.Operator.Members;
using Kv.Testing.Linearizability;
using Request = Kv.Testing.Linearizability.Request;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>A client that sends sequential requests to one member, switches members after a failure, and records
/// requests and responses. A failed request is recorded as possibly applied.</summary>
internal sealed class ScenarioClient(
    int number, ScenarioCluster cluster, ScenarioLoad load, TimeSpan pace, bool onlyPuts, Random random)
{
    private const int Keys = 6;

    private static readonly TimeSpan AnswerMax = TimeSpan.FromSeconds(5);

    private readonly Dictionary<string, long> _seen = [];
    private int _made;

    /// <summary>Sends requests until stopped, and returns when all have completed or timed out.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(pace);
        int turn = number;
        while (!cancellationToken.IsCancellationRequested)
        {
            IReadOnlyList<MemberEndpoint> members = cluster.Serving();
            if (members.Count > 0 && !await TryAsync(members[turn % members.Count], Choose()))
                turn++;
            await timer.WaitForNextTickAsync(CancellationToken.None);
        }
    }

    private async Task<bool> TryAsync(MemberEndpoint member, Request request)
    {
        Operation operation = load.History.Call(number, request, Stopwatch.GetTimestamp());
        try
        {
            Answer answer = await AskAsync(new KV.KVClient(cluster.Channels.For(member)), request);
            load.Return(operation, answer);
            foreach ((Step step, StepAnswer found) in request.Then.Zip(answer.Steps))
            {
                if (step is Step.Get get && answer.Succeeded)
                    _seen[get.Key] = found.Found?.Modified ?? 0;
            }

            return true;
        }
        catch (RpcException exception)
        {
            load.Fail(operation, member.Member, exception.Status);
            return false;
        }
    }

    private static async Task<Answer> AskAsync(KV.KVClient client, Request request)
    {
        var options = new CallOptions(deadline: DateTime.UtcNow + AnswerMax);
        if (request.If.Count == 0 && request.Then is [Step.Put put])
            return EtcdMessages.ToAnswer(await client.PutAsync(EtcdMessages.ToMessage(put), options));
        if (request.If.Count == 0 && request.Then is [Step.Get get])
            return EtcdMessages.ToAnswer(await client.RangeAsync(EtcdMessages.ToMessage(get), options));
        return EtcdMessages.ToAnswer(await client.TxnAsync(EtcdMessages.ToMessage(request), options));
    }

    private Request Choose()
    {
        string key = $"{load.Prefix}{random.Next(Keys)}";
        string value = $"{number}.{++_made}";
        return (onlyPuts ? 0 : random.Next(10)) switch
        {
            < 4 => Request.Put(key, value),
            < 7 => Request.Get(key),
            _ => new Request([new Step.Put(key, value), new Step.Get(key)])
            {
                If = [Condition.Modified(key, _seen.GetValueOrDefault(key))],
                Else = [new Step.Get(key)],
            },
        };
    }
}
