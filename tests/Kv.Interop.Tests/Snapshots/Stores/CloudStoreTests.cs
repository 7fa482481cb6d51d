using Kv.Backup;
using Kv.Testing;
using Microsoft.AspNetCore.Http;

namespace Kv.Interop.Tests.Snapshots.Stores;

/// <summary>The behavior that every store behind a network must have.</summary>
public abstract class CloudStoreTests<TServer>(TServer server) : StoreTests<TServer>(server)
    where TServer : StoreServer
{
    private const int AttemptsMax = 4; // as for the operator's Jobs

    [Theory]
    [InlineData(1000)]
    [InlineData(Large)]
    public async Task An_object_that_appears_during_the_upload_is_not_replaced(int length)
    {
        using IObjectStore store = Server.Open();

        Assert.False(await store.CreateAsync(Key, new byte[length], () => store.CreateAsync(Key, [1])));

        Assert.Equal([1], await store.ReadAsync(Key));
    }

    [Theory]
    [Seeds(1)]
    public async Task An_object_is_stored_and_read_despite_random_faults(int seed)
    {
        await using StoreProxy proxy = await StoreProxy.StartAsync(Server.Address, seed);
        proxy.FaultPercent = 30;
        using IObjectStore store = Server.Open(Server.SettingsFor(proxy.Url));
        byte[] bytes = StoreContent.Random(Large);

        for (int attempt = 1; await Record.ExceptionAsync(() => store.CreateAsync(Key, bytes)) is { } fault; attempt++)
            Assert.True(fault is IOException && attempt < AttemptsMax, $"{fault}\n{string.Join('\n', proxy.Story)}");

        Assert.True((await store.ReadAsync(Key)).AsSpan().SequenceEqual(bytes));
    }

    [Theory]
    [InlineData("slow", "timed out")]
    [InlineData("failing", "on fire")]
    [InlineData("full", "no room")]
    [InlineData("cut off", "[Cc]onnection|pipe|prematurely|sending the request|copying content")]
    public async Task A_fault_in_mid_upload_is_named_and_leaves_no_object(string fault, string cause)
    {
        await using StoreProxy proxy = await StoreProxy.StartAsync(Server.Address, seed: 1);
        int parts = 0;
        proxy.Intercept = async request => request.ContentLength > 1 << 20 && Interlocked.Increment(ref parts) > 1
            ? await FailAsync(request.HttpContext, fault)
            : null;
        using IObjectStore store = Server.Open(Impatient(proxy, isSlow: fault == "slow"));

        IOException thrown = await Assert.ThrowsAsync<IOException>(() => store.CreateAsync(Key, new byte[Large]));

        Assert.Contains(Server.UrlOf(Key), thrown.Message, StringComparison.Ordinal);
        Assert.Matches(cause, thrown.Message);
        using IObjectStore direct = Server.Open();
        Assert.Null(await direct.ReadAsync(Key));
        Assert.Empty(await direct.KeysAsync(Folder));
    }

    [Fact]
    public async Task A_download_that_falls_silent_is_resumed()
    {
        using IObjectStore direct = Server.Open();
        byte[] bytes = StoreContent.Random(1 << 20);
        await direct.CreateAsync(Key, bytes);
        await using StoreProxy proxy = await StoreProxy.StartAsync(Server.Address, seed: 1);
        proxy.StallCount = 1;
        using IObjectStore store = Server.Open(Impatient(proxy, isSlow: true) with { RetryMax = 2 });

        Assert.True((await store.ReadAsync(Key)).AsSpan().SequenceEqual(bytes));
        Assert.Equal(0, proxy.StallCount);
    }

    [Fact]
    public async Task Wrong_credentials_and_a_missing_bucket_are_named()
    {
        (Dictionary<string, string> variables, string error) = Server.WrongCredentials;
        using IObjectStore denied = Server.Open(Server.SettingsFor() with { Variables = variables.GetValueOrDefault });
        using IObjectStore missing = Server.Open(bucket: "nowhere");

        IOException first = await Assert.ThrowsAsync<IOException>(() => denied.KeysAsync(Folder));
        IOException second = await Assert.ThrowsAsync<IOException>(() => missing.KeysAsync(Folder));

        Assert.Contains(error, first.Message, StringComparison.Ordinal);
        Assert.Matches("//nowhere/.* does not exist", second.Message);
    }

    private StoreSettings Impatient(StoreProxy proxy, bool isSlow) => Server.SettingsFor(proxy.Url) with
    {
        RetryMax = isSlow ? 0 : 1,
        CallLimit = TimeSpan.FromSeconds(isSlow ? 8 : 60),
    };

    private async Task<IResult> FailAsync(HttpContext context, string fault)
    {
        if (fault == "cut off")
        {
            await context.Request.Body.ReadExactlyAsync(new byte[1 << 20]);
            throw new IOException("The proxy aborts the connection.");
        }

        await context.Request.Body.CopyToAsync(Stream.Null);
        if (fault == "slow")
            await new TaskCompletionSource().Task.WaitAsync(context.RequestAborted);
        return fault == "full" ? Server.Full : Results.Text(
            "<Error><Code>InternalError</Code><Message>on fire</Message></Error>", "application/xml", statusCode: 500);
    }
}

[OutsideGate(OutsideGateAttribute.FurtherStore)]
public sealed class SeaweedTests(SeaweedServer server) : CloudStoreTests<SeaweedServer>(server);
