using Etcdserverpb;
using Google.Protobuf;
using Kv.Files;
using Mvccpb;

namespace Kv.Interop.Tests.Matrix;

/// <summary>A prepared cluster's answers before any fault.</summary>
/// <param name="Facts">The answers that later puts do not change, as lines.</param>
internal sealed record Answers(RangeResponse Keys, IReadOnlyList<string> Facts)
{
    private static readonly ByteString Zero = ByteString.CopyFrom(0);

    public long Revision => Keys.Header.Revision;

    public static async Task<Answers> RecordAsync(MemberClient client)
    {
        RangeResponse keys = await ReadKeysAsync(client);
        return new Answers(keys, await ReadFactsAsync(client, keys.Header.Revision).ToListAsync());
    }

    public static Task<RangeResponse> ReadKeysAsync(MemberClient client, long revision = 0) =>
        client.CallAsync<RangeResponse>(
            "KV/Range", new RangeRequest { Key = Zero, RangeEnd = Zero, Revision = revision });

    /// <summary>Some of these calls may lag, so a linearizable read must come first.</summary>
    public static async IAsyncEnumerable<string> ReadFactsAsync(MemberClient client, long revision)
    {
        foreach (KeyValue row in (await ReadKeysAsync(client, Contents.OldRevision)).Kvs)
            yield return $"old {Describe(row)}";

        var status = await client.CallAsync<AuthStatusResponse>("Auth/AuthStatus", new AuthStatusRequest());
        yield return $"authentication {status.Enabled} at {status.AuthRevision}";
        var users = await client.CallAsync<AuthUserListResponse>("Auth/UserList", new AuthUserListRequest());
        yield return $"users {users.Users}";
        var user = await client.CallAsync<AuthUserGetResponse>(
            "Auth/UserGet", new AuthUserGetRequest { Name = "alice" });
        yield return $"roles {user.Roles}";
        var role = await client.CallAsync<AuthRoleGetResponse>(
            "Auth/RoleGet", new AuthRoleGetRequest { Role = Contents.RoleName });
        yield return $"permissions {role.Perm}";

        var leases = await client.CallAsync<LeaseLeasesResponse>("Lease/LeaseLeases", new LeaseLeasesRequest());
        yield return $"leases {string.Join(' ', leases.Leases.Select(each => each.ID).Order())}";
        var lease = await client.CallAsync<LeaseTimeToLiveResponse>(
            "Lease/LeaseTimeToLive", new LeaseTimeToLiveRequest { ID = 1, Keys = true });
        yield return $"a lease of {lease.GrantedTTL} s with {lease.Keys.Count} keys";
        var members = await client.CallAsync<MemberListResponse>("Cluster/MemberList", new MemberListRequest());
        yield return $"members {string.Join(' ', members.Members.Select(each => $"{each.ID:x}{each.PeerURLs}"))}";

        var watch = new WatchCreateRequest { Key = Zero, RangeEnd = Zero, StartRevision = Contents.OldRevision };
        List<WatchResponse> responses = await client.ReadAsync<WatchResponse>(
            "Watch/Watch",
            new WatchRequest { CreateRequest = watch },
            response => response.Canceled || response.Events.Any(each => each.Kv?.ModRevision >= revision));
        foreach (Event change in responses.SelectMany(response => response.Events))
        {
            if (change.Kv?.ModRevision <= revision)
                yield return $"event {change.Type} {Describe(change.Kv)}";
        }

        if (responses is not [.., { Events.Count: > 0 }])
            throw new IOException("the watch has ended early");
        yield return "no further event";
    }

    public static string Describe(KeyValue row) =>
        $"{Uri.EscapeDataString(row.Key.ToStringUtf8())} at {row.ModRevision} ({Crc32C.Compute(row.ToByteArray()):x})";
}
