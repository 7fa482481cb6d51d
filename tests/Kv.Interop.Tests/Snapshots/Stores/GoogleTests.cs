using Kv.Backup;
using Kv.Testing;
using static Kv.Interop.Tests.Snapshots.Stores.BackupTool;

namespace Kv.Interop.Tests.Snapshots.Stores;

[OutsideGate(OutsideGateAttribute.FurtherStore)]
public sealed class GoogleTests(GoogleMock server) : CloudStoreTests<GoogleMock>(server)
{
    [Fact]
    public async Task Without_a_key_the_metadata_server_is_asked_and_a_missing_permission_is_named()
    {
        await using StoreProxy proxy = await StoreProxy.StartAsync(Server.Address, seed: 1);
        proxy.Intercept = request =>
            Task.FromResult(request.Method == "DELETE" ? GoogleMock.Error(403, "forbidden", "denied") : null);
        await using var tool = new BackupTool(Server) { Flags = Server.Flags(service: proxy.Url) };

        tool.Variables["GOOGLE_CREDENTIALS_JSON"] = tool.Variables["GOOGLE_APPLICATION_CREDENTIALS"] = "";
        MustFail(await tool.RunAsync("check", $"--in={Server.UrlOf(Folder)}"), "lack storage.objects.delete\n");
        tool.Variables["GOOGLE_CREDENTIALS_JSON"] = """{ "type": "external_account" }""";
        MustFail(await tool.RunAsync("check", $"--in={Server.UrlOf(Folder)}"), "must be a service account's key");
    }

    [Fact]
    public async Task A_retention_policy_is_reported_as_a_lock()
    {
        using IObjectStore store = Server.Open();
        await store.CreateAsync(Key, [1]);
        StoredObject before = (await store.FindAsync(Key, CancellationToken.None))!;
        var until = new DateTime(2099, 1, 1, 0, 0, 0, DateTimeKind.Utc);
        Server.Retention = (Folder, until);

        await Assert.ThrowsAsync<ObjectLockedException>(() => store.DeleteAsync(before, CancellationToken.None));

        Assert.Equal(until, (await store.FindAsync(Key, CancellationToken.None))!.LockedUntil);
    }
}
