using Kv.Backup;

namespace Kv.Node.Tests.Archives;

public sealed class OldMemberTests
{
    [Fact]
    public async Task Nothing_is_archived_from_a_member_that_would_send_login_tokens_until_it_is_upgraded()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await world.CatchUpAsync();
        long before = (await world.RestoreAsync(new RestoreTarget())).Revision;

        world.Cluster.SendsNoTime = true;
        world.Cluster.Put("later");
        for (int round = 0; round < 10; round++)
        {
            world.Cluster.Pass(5);
            await world.StepAsync();
        }

        Assert.Equal(before, (await world.RestoreAsync(new RestoreTarget())).Revision);
        Assert.Contains("login tokens", world.Story, StringComparison.Ordinal);

        world.Cluster.SendsNoTime = false;
        await world.CatchUpAsync();
        Assert.Equal(before + 1, (await world.RestoreAsync(new RestoreTarget())).Revision);
    }
}
