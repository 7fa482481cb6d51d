using Etcdserverpb;
using Kv.Interop.Tests.Wire;
using Mvccpb;

namespace Kv.Interop.Tests.WellBehaved;

/// <summary>Watches the published value with several watchers on one stream. Every put raises the key's version by one,
/// so a gap shows a lost event. Only a compaction may cancel a watcher. The client then resumes on a new stream.
/// </summary>
public sealed class ValueWatcher(SingleConnection connection, ValuePublisher publisher, int count, bool halfCloses)
    : WellBehavedClient(connection, TimeSpan.FromMilliseconds(100))
{
    // The index is the watch ID minus one, because ID 0 asks the member to choose.
    private readonly Position[] _positions = [.. Enumerable.Repeat(new Position(1, Version: 0, Number: 0), count)];

    protected override async Task<bool> RoundAsync()
    {
        using OpenCall call = Connection.Open("Watch/Watch");
        foreach ((int index, Position position) in _positions.Index())
        {
            var create = new WatchCreateRequest
            {
                Key = ValuePublisher.Key,
                WatchId = index + 1,
                StartRevision = position.NextRevision,
            };
            await call.SendAsync(new WatchRequest { CreateRequest = create }, Stuck);
        }

        if (halfCloses)
            call.HalfClose();

        // The member may reject a new stream, but it may not end one that it has accepted.
        WatchResponse response = await call.ReadAsync<WatchResponse>(Stuck);
        while (!response.Canceled)
        {
            foreach (Event change in response.Events)
                Check(ref _positions[response.WatchId - 1], change.Kv);
            if (_positions.All(position => position.Number >= publisher.Goal))
                return true;
            response = await NextAsync(call);
        }

        OnCanceled(response);
        return false;
    }

    private async Task<WatchResponse> NextAsync(OpenCall call)
    {
        try
        {
            return await call.ReadAsync<WatchResponse>(Stuck);
        }
        catch (ApiException end)
        {
            throw new IOException($"The member ended the watch stream with {end.Message}");
        }
    }

    private void Check(ref Position position, KeyValue found)
    {
        Assert.InRange(found.ModRevision, position.NextRevision, long.MaxValue);
        Assert.True(
            position.Version is null || found.Version == position.Version + 1,
            $"Version {found.Version} came after version {position.Version}.");
        long number = NumberedValue.Check(found.Value, ValuePublisher.ValueBytes);

        // Only the watchers that are furthest behind count, so that the others cannot hide one that gets no events.
        if (position.NextRevision == _positions.Min(each => each.NextRevision))
            CountProgress();
        position = new Position(found.ModRevision + 1, found.Version, number);
    }

    private void OnCanceled(WatchResponse response)
    {
        if (response.Created && response.CompactRevision == 0)
            throw new ApiException(0, response.CancelReason);

        long compacted = response.CompactRevision;
        Assert.True(compacted > _positions[response.WatchId - 1].NextRevision, $"A watcher was canceled: {response}");
        CountSetback("compacted");
        foreach (ref Position position in _positions.AsSpan())
        {
            if (position.NextRevision < compacted)
                position = position with { NextRevision = compacted, Version = null };
        }
    }

    /// <param name="Version">The last version seen. Null if a compaction may have removed the next one.</param>
    private readonly record struct Position(long NextRevision, long? Version, long Number);
}
