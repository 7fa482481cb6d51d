using System.Diagnostics;
using Azure.Storage;
using Azure.Storage.Blobs;
using Kv.Backup;
using Microsoft.AspNetCore.Http;

namespace Kv.Interop.Tests.Snapshots.Stores;

/// <summary>Microsoft's emulator of Azure Blob Storage.</summary>
public sealed class AzuriteServer : StoreServer
{
    public const string Account = "tester";

    private static readonly string Key = Convert.ToBase64String("the key of the test account"u8);

    public override string Scheme => "azblob";

    public override Dictionary<string, string> Credentials => new() { ["AZURE_STORAGE_KEY"] = Key };

    public override (Dictionary<string, string>, string) WrongCredentials =>
        (new() { ["AZURE_STORAGE_KEY"] = "d3Jvbmc=" }, "failed to authenticate");

    public override IResult Full => Results.Text(
        "<Error><Code>AccountLimitExceeded</Code><Message>no room</Message></Error>", "application/xml", null, 403);

    public BlobContainerClient Container => new(
        new Uri($"http://{Address}/{Account}/{Bucket}"),
        new StorageSharedKeyCredential(Account, Key),
        new BlobClientOptions { Retry = { MaxRetries = 0 } });

    public override StoreSettings SettingsFor(string? service = null) =>
        base.SettingsFor($"{service ?? $"http://{Address}"}/{Account}") with { Account = Account };

    public override string[] Flags(string prefix = "", string? service = null) =>
        [$"--{prefix}azure-account={Account}", $"--{prefix}azure-endpoint={SettingsFor(service).Endpoint}"];

    public override async ValueTask InitializeAsync()
    {
        var start = new ProcessStartInfo(
            "node",
            [
                $"{await GetToolAsync("get-azurite.sh")}/node_modules/azurite/dist/src/blob/main.js", "--silent",
                "--disableTelemetry", "--skipApiVersionCheck", "--blobHost", Host, "--blobPort", Port,
            ]);
        start.Environment["AZURITE_ACCOUNTS"] = $"{Account}:{Key}";
        await StartAsync(start, () => Container.CreateIfNotExistsAsync());
    }
}
