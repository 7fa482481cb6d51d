using System.Globalization;
using Kv.Store.Leases;
using Kv.Testing;

namespace Kv.Node.Tests.Leases;

/// <summary>Transcript tests of lease expiry on a single member, as leader and as follower.</summary>
public sealed class LeaseTranscripts : IDisposable
{
    private readonly BackendOnDisk _disk = new();
    private readonly ManualTime _time = new();
    private readonly List<LeaseCheckpoint> _proposed = [];
    private readonly LeaseStore _leases;
    private readonly LeaseExpiryTracker _expiryTracker;

    public LeaseTranscripts()
    {
        _leases = new LeaseStore(_disk.Backend, ttlMin: 2);
        _expiryTracker =
            new LeaseExpiryTracker(_leases, _time, new LeaseExpiryOptions { ExpiredMax = 3, ExpiriesPerSecondMax = 2 });
    }

    public static TheoryData<string> Files => [.. Transcript.FilesIn("transcripts")];

    [Theory]
    [MemberData(nameof(Files))]
    public void Output_matches_the_transcript(string path) => Transcript.Check(path, Answer);

    public void Dispose() => _disk.Dispose();

    private string Answer(Command command)
    {
        switch (command.Verb)
        {
            case "lead":
                _disk.Backend.SetConsistentIndex(_disk.Backend.ConsistentIndex + 1, command.Number("term", 1));
                _expiryTracker.Promote(command.Number("term", 1), TimeSpan.FromSeconds(command.Number("extension", 0)));
                return "";
            case "follow":
                _disk.Backend.SetConsistentIndex(
                    _disk.Backend.ConsistentIndex + 1, command.Number("term", _disk.Backend.Term));
                _expiryTracker.Demote();
                return "";
            case "grant":
                return $"{_leases.Grant(Id(command), (long)command.Number("ttl"), out long granted)}, {granted} s\n";
            case "revoke":
                return $"{_leases.Remove(Id(command))}\n";
            case "renew":
                LeaseRenewal renewal = _expiryTracker.Renew(Id(command), command.Number("term", 1), out long ttl);
                return renewal == LeaseRenewal.Renewed ? $"{renewal}, {ttl} s\n" : $"{renewal}\n";
            case "checkpoint":
                return $"{_leases.Checkpoint(Id(command), (long)command.Number("remaining"))}\n";
            case "propose":
                return Propose();
            case "apply":
                _proposed.ForEach(one => _leases.Checkpoint(one.Id, one.Encoded));
                _expiryTracker.OnCheckpointsApplied();
                return "";
            case "wait":
                _time.Advance(TimeSpan.FromMilliseconds(command.Number("ms")));
                return "";
            case "look":
                return Look();
            case "life":
                return _expiryTracker.TryGetLifetime(Id(command), out LeaseLifetime life)
                    ? $"{life.RemainingTtl} of {life.GrantedTtl} s\n"
                    : "none\n";
            case "list":
                return $"{string.Join(' ', _expiryTracker.IdsByRemainingTime())}\n";
            default:
                throw new InvalidDataException($"No command '{command.Verb}'.");
        }
    }

    private string Look()
    {
        var expired = new List<long>();
        _expiryTracker.TakeExpired(expired);
        return expired.Count > 0 ? $"ended: {string.Join(' ', expired)}\n" : "";
    }

    private string Propose()
    {
        _proposed.Clear();
        _expiryTracker.TakeCheckpoints(_proposed);
        return string.Concat(_proposed.Select(one => $"checkpoint: {one.Id} has {one.RemainingTtl} s\n"));
    }

    private static long Id(Command command) => long.Parse(command.Words[0], CultureInfo.InvariantCulture);
}
