using System.Text;
using Kv.Backup;

namespace Kv.Node.Tests.Archives;

/// <summary>What the archiver and a promotion report must fit the limits of those who read it.</summary>
public sealed class ReportSizeTests
{
    private const int StatusBytesMax = 32 << 10;
    private const int TerminationMessageBytesMax = 4 << 10;

    [Fact]
    public void A_status_with_full_lists_and_two_problems_fits_what_operators_accept()
    {
        const int Number = 9999;
        const long Revision = 999_999_999_999;
        string id = $"{ulong.MaxValue:x}";
        var time = new DateTime(2026, 1, 1, 0, 0, 0, millisecond: 123, DateTimeKind.Utc);
        var timeline = new TimelineStatus(Number, id, time, Revision, time, Revision);
        var keys = new KeyPeriod(Number, [.. Enumerable.Repeat(new string('r', 62), 16)], time, Revision);
        var status = new ArchiveStatus
        {
            Timeline = Number,
            ClusterId = id,
            From = time,
            FromRevision = Revision,
            Until = time,
            UntilRevision = Revision,
            GapEnded = time,
            HasWritten = true,
            Problem = new string('p', 500),
            UpkeepProblem = new string('p', 500),
            Replaced = true,
            ReplacedBy = id,
            Timelines = [.. Enumerable.Repeat(timeline, TimelineList.CountMax)],
            Keys = [.. Enumerable.Repeat(keys, TimelineList.KeyPeriodsMax)],
            EarlierLife = timeline,
            Promotion = new DataLink(LinkKind.Promotion, id)
            {
                Url = new string('u', 256),
                Timeline = Number,
                Revision = Revision,
                Time = time,
                TakenOver = DataLink.Join(Enumerable.Range(1, 100).Select(each => $"{ulong.MaxValue - (ulong)each:x}")),
            },
        };

        Assert.InRange(Encoding.UTF8.GetByteCount(SnapshotJson.Of(status)), 1, StatusBytesMax);
    }

    [Fact]
    public async Task The_result_of_a_promotion_fits_a_termination_message()
    {
        await using var group = new SiteGroup();
        Site east = await group.AddAsync("east", folder: new string('f', 900));
        string authorities = new('a', 1024);
        east.World.Options = east.World.Options with { Authorities = () => authorities };
        await group.PassAsync();
        await group.WriteAsync(east, "k0", "first");
        Site west = await group.AddStandbyAsync(east);
        await group.RestoreTimelineAsync(east, timeline: 1);

        string result = await west.PromoteAsync(seal: null);

        Assert.Contains(authorities, result, StringComparison.Ordinal);
        Assert.InRange(Encoding.UTF8.GetByteCount(result), 1, TerminationMessageBytesMax);
    }
}
