using Kv.Store;

namespace Kv.Node.Tests.Store;

public sealed class DroppedRevisionsTests
{
    [Fact]
    public void No_answer_is_wrong_and_the_first_rows_of_recent_revisions_always_get_one()
    {
        const long Window = 1 << 22;
        const long UpTo = 3 * Window;
        long[] ages = [0, 1, Window - 1, Window, Window + 1, 2 * Window];
        Revision[] all = [.. ages.SelectMany(age => new Revision[] { new(UpTo - age, 0), new(UpTo - age, 1) })];
        var dropped = new DroppedRevisions();
        foreach (Revision only in all)
        {
            dropped.Begin(UpTo);
            dropped.Add(new RowId(only.Main, (int)only.Sub, Checksum: 0));

            foreach (Revision asked in all)
            {
                if (dropped.Contains(asked) is { } answer)
                    Assert.Equal(asked == only, answer);
                else
                    Assert.True(asked.Sub > 0 || asked.Main <= UpTo - Window);
            }
        }
    }
}
