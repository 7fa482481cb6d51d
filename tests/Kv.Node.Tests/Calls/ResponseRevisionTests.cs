using Etcdserverpb;
using Kv.Node.Tests.Store;
using Kv.Replication;

namespace Kv.Node.Tests.Calls;

/// <summary>Another write is applied between each request and its response.</summary>
public sealed class ResponseRevisionTests
{
    [Fact]
    public async Task A_logged_request_is_answered_with_the_revision_at_which_it_was_applied()
    {
        await using CallServer server = await CallServer.StartAsync();
        Task<LeaseGrantResponse> grant = server.Leases.LeaseGrantAsync(new() { ID = 7, TTL = 60 }).ResponseAsync;
        Assert.Equal(1, (await OvertakeAsync(server, grant)).Header.Revision);

        server.Must(new() { Put = Some.Put("held", lease: 7) });
        Task<LeaseRevokeResponse> revoke = server.Leases.LeaseRevokeAsync(new() { ID = 7 }).ResponseAsync;
        Assert.Equal(4, (await OvertakeAsync(server, revoke)).Header.Revision);

        Task<CompactionResponse> compact = server.KeyValues.CompactAsync(new() { Revision = 2 }).ResponseAsync;
        Assert.Equal(5, (await OvertakeAsync(server, compact)).Header.Revision);

        Task<AuthRoleAddResponse> add = server.Users.RoleAddAsync(new() { Name = "role" }).ResponseAsync;
        (await server.NextRoundAsync()).Finish(ReadOutcome.Confirmed);
        Assert.Equal(6, (await OvertakeAsync(server, add)).Header.Revision);
    }

    private static async Task<T> OvertakeAsync<T>(CallServer server, Task<T> response)
    {
        await server.ApplyNextAsync(meanwhile: () => server.World.Put("other"));
        return await response.WaitAsync(Eventually.Deadline);
    }
}
