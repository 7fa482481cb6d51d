using System.Collections.Concurrent;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Wire;
using Mvccpb;

namespace Kv.Interop.Tests.Matrix;

internal enum Verdict
{
    Correct,
    Silent,
    Wrong,
    LacksWrite,
}

internal sealed record Finding(Verdict Verdict, string Text = "");

/// <summary>Compares a member's answers with the prepared ones, and with the puts of one cell. Each put has a new key,
/// so the keys determine the revision even if some puts have timed out.</summary>
internal sealed class Examiner(Answers prepared)
{
    private const string Prefix = "put-";

    // These errors make a claim about the data.
    private static readonly string[] Claims =
    [
        "authentication failed", "permission denied", "name not found", "lease not found", "required revision",
    ];

    private readonly ConcurrentDictionary<ByteString, KeyValue> _acknowledged =
        new(prepared.Keys.Kvs.ToDictionary(row => row.Key));

    private int _putCount;

    /// <summary>Returns the key.</summary>
    public async Task<string> PutAsync(MemberClient client)
    {
        string key = $"{Prefix}{Interlocked.Increment(ref _putCount):d4}";
        KeyValue row = RowOf(key, await client.PutAsync(key, ValueOf(key)));
        _acknowledged[row.Key] = row;
        return key;
    }

    /// <summary>A member is correct if all its answers are, and it then takes a write.</summary>
    public async Task<Finding> ExamineAsync(MemberClient client)
    {
        try
        {
            if ((await CheckKeysAsync(client) ?? await CheckFactsAsync(client)) is { } finding)
                return finding;
            await PutAsync(client);
            return new Finding(Verdict.Correct);
        }
        catch (Exception fault) when (MemberClient.IsFailedCall(fault))
        {
            client.Token = null;
            bool isWrong = fault is InvalidProtocolBufferException
                || Claims.Any(text => fault.Message.Contains(text, StringComparison.Ordinal));
            return new Finding(isWrong ? Verdict.Wrong : Verdict.Silent, fault.Message);
        }
    }

    // Two puts fill a block of the log.
    private static string ValueOf(string key) => key.PadRight(2100, '.');

    private static KeyValue RowOf(string key, long revision) => new()
    {
        Key = Contents.Bytes(key),
        Value = Contents.Bytes(ValueOf(key)),
        CreateRevision = revision,
        ModRevision = revision,
        Version = 1,
    };

    private async Task<Finding?> CheckKeysAsync(MemberClient client)
    {
        try
        {
            await client.LogInAsync();
        }
        catch (ApiException refusal) when (refusal.Detail.Contains("not enabled", StringComparison.Ordinal))
        {
            // The next calls show whether the member really serves without a login.
        }

        var expected = _acknowledged.ToArray().ToDictionary();
        RangeResponse found = await Answers.ReadKeysAsync(client);
        long revision = found.Header.Revision;
        foreach (KeyValue row in expected.Values)
        {
            if (!found.Kvs.Any(each => each.Key == row.Key && each.ModRevision >= row.ModRevision))
                return new Finding(Verdict.LacksWrite, $"lacks {Answers.Describe(row)} at revision {revision}");
        }

        foreach (KeyValue row in found.Kvs)
        {
            if (!row.Equals(expected.GetValueOrDefault(row.Key) ?? RowOf(row.Key.ToStringUtf8(), row.ModRevision)))
                return new Finding(Verdict.Wrong, $"returned a wrong {Answers.Describe(row)}");
        }

        long due = prepared.Revision + found.Kvs.Count - prepared.Keys.Kvs.Count;
        return revision == due ? null : new Finding(Verdict.Wrong, $"has revision {revision} instead of {due}");
    }

    private async Task<Finding?> CheckFactsAsync(MemberClient client)
    {
        await foreach ((int index, string fact) in Answers.ReadFactsAsync(client, prepared.Revision).Index())
        {
            if (fact != prepared.Facts[index])
                return new Finding(Verdict.Wrong, $"returned {fact} instead of {prepared.Facts[index]}");
        }

        return null;
    }
}
