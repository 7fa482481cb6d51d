using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using k8s.Models;
using Kv.Client;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Members;
using Metadata = Grpc.Core.Metadata;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>An application that has nothing but a Secret.</summary>
internal sealed class UserClient(ScenarioCluster cluster, V1Secret secret, params string[] keys)
{
    public CallInvoker Invoker => cluster.Channels.For(cluster.Serving()[0] with
    {
        Trust = cluster.Trust is null ? null : new TlsCredentials(Text("ca.crt"), Text("tls.crt"), Text("tls.key")),
    });

    /// <param name="keys">Renamed keys, each as USUAL=ACTUAL.</param>
    public static async Task<UserClient> OfAsync(ScenarioCluster cluster, string secret, params string[] keys)
    {
        await cluster.UntilPodsAsync("serve", pods => pods.Any(ScenarioCluster.IsServing));
        return new UserClient(
            cluster, (await cluster.Site.Client.GetAsync<V1Secret>(secret, cluster.Site.Space))!, keys);
    }

    public static async Task<V1KvUser> UntilAsync(ScenarioFixture site, string name, string phase = "Ready")
    {
        V1KvUser? user = null;
        await site.UntilAsync($"the KvUser {name} to be {phase}", async () =>
            (user = await site.Client.GetAsync<V1KvUser>(name, site.Space))!.Status.Phase == phase &&
            user!.Status.ObservedGeneration == user.Generation());
        return user!;
    }

    public string Text(string usual) =>
        secret.Text(keys.Select(each => each.Split('=')).FirstOrDefault(pair => pair[0] == usual)?[1] ?? usual);

    public async Task<Metadata> LogInAsync()
    {
        if (Text("password") is not { Length: > 0 } password)
            return [];
        var request = new AuthenticateRequest { Name = Text("username"), Password = password };
        return new() { { "token", (await new Auth.AuthClient(Invoker).AuthenticateAsync(request)).Token } };
    }

    public Task<bool> CanWriteAsync(string key) => IsAllowedAsync(async login =>
        await new KV.KVClient(Invoker).PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8(key) }, login));

    public Task<bool> CanReadAsync(string key) => IsAllowedAsync(async login =>
        await new KV.KVClient(Invoker).RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8(key) }, login));

    private async Task<bool> IsAllowedAsync(Func<Metadata, Task> call)
    {
        try
        {
            await call(await LogInAsync());
            return true;
        }
        catch (RpcException exception) when (Logins.IsRefused(exception))
        {
            return false;
        }
    }
}
