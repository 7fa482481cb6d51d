using Azure.Storage.Sas;
using Kv.Backup;
using Kv.Testing;
using Microsoft.AspNetCore.Http;
using static Kv.Interop.Tests.Snapshots.Stores.BackupTool;

namespace Kv.Interop.Tests.Snapshots.Stores;

/// <summary>Azurite has no token service and no immutable blobs, so the proxy stands in for them.</summary>
[OutsideGate(OutsideGateAttribute.FurtherStore)]
public sealed class AzureTests(AzuriteServer server) : CloudStoreTests<AzuriteServer>(server)
{
    [Fact]
    public async Task A_SAS_token_works_and_its_missing_permission_is_named()
    {
        await using var tool = new BackupTool(Server);
        tool.Variables["AZURE_STORAGE_KEY"] = "";
        tool.Variables["AZURE_STORAGE_SAS_TOKEN"] = Server.Container.GenerateSasUri(
            BlobContainerSasPermissions.List | BlobContainerSasPermissions.Read | BlobContainerSasPermissions.Write,
            DateTimeOffset.UtcNow.AddHours(1)).Query;

        MustFail(await tool.RunAsync("check", $"--in={Server.UrlOf(Folder)}"), "lack the permission to delete blobs\n");
    }

    [Fact]
    public async Task A_workload_identity_is_exchanged_for_a_token()
    {
        var authority = new TestAuthority();
        await using StoreProxy proxy = await StoreProxy.StartAsync(Server.Address, seed: 1, host =>
            authority.Issue("azure", new TestCertificateOptions { Hosts = [host] }).Certificate);
        proxy.Intercept = async request => request.Path == "/tenant/oauth2/v2.0/token"
            ? TokenFor(await request.ReadFormAsync())
            : request.Headers.Authorization == "Bearer granted"
                ? Results.Text("<EnumerationResults><Blobs /><NextMarker /></EnumerationResults>", "application/xml")
                : Results.StatusCode(403);
        await using var tool = new BackupTool(Server) { Flags = Server.Flags(service: proxy.Url) };
        tool.Variables["AZURE_STORAGE_KEY"] = "";
        MustFail(await tool.RunAsync("list", $"--in={Server.UrlOf(Folder)}"), "no Azure credentials");
        tool.Variables["AZURE_CA_PEM"] = authority.Pem;
        tool.Variables["AZURE_AUTHORITY_HOST"] = proxy.Url;
        tool.Variables["AZURE_TENANT_ID"] = "tenant";
        tool.Variables["AZURE_CLIENT_ID"] = "backup";
        tool.Variables["AZURE_FEDERATED_TOKEN_FILE"] = tool.Folder["token"];

        await File.WriteAllTextAsync(tool.Folder["token"], "jwt");
        (await tool.RunAsync("list", $"--in={Server.UrlOf(Folder)}")).MustSucceed();
        await File.WriteAllTextAsync(tool.Folder["token"], "expired");
        MustFail(await tool.RunAsync("list", $"--in={Server.UrlOf(Folder)}"), "No matching federated identity");
    }

    [Theory]
    [InlineData("BlobImmutableDueToPolicy", false)]
    [InlineData("BlobImmutableDueToLegalHold", true)]
    public async Task An_immutable_blob_is_reported_as_locked(string code, bool isHold)
    {
        await using StoreProxy proxy = await StoreProxy.StartAsync(Server.Address, seed: 1);
        proxy.Intercept = request => Task.FromResult(request.Method != "DELETE" ? null : Results.Text(
            $"<Error><Code>{code}</Code><Message>no</Message></Error>", "application/xml", null, 409));
        using IObjectStore store = Server.Open(Server.SettingsFor(proxy.Url));
        await store.CreateAsync(Key, [1]);

        var refusal = await Assert.ThrowsAsync<ObjectLockedException>(async () =>
            await store.DeleteAsync((await store.FindAsync(Key, CancellationToken.None))!, CancellationToken.None));

        Assert.Equal(isHold, refusal.IsHold);
    }

    private static IResult TokenFor(IFormCollection form) =>
        $"{form["client_id"]} {form["client_assertion"]}" == "backup jwt"
            ? Results.Json(new { access_token = "granted", token_type = "Bearer", expires_in = 3600 })
            : Results.Json(
                new { error = "invalid_client", error_description = "No matching federated identity" },
                statusCode: 400);
}
