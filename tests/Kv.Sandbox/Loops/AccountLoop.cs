using System.Text.Json.Nodes;
using Kv.Sandbox.Client;
using Kv.Sandbox.Json;

namespace Kv.Sandbox.Loops;

/// <summary>Creates the default service account and the API server's CA ConfigMap in each namespace.</summary>
internal sealed class AccountLoop(
    SandboxClient client, WatchCache spaces, WatchCache accounts, WatchCache settings, string authorityPem)
{
    public async Task RunRoundAsync(CancellationToken cancellationToken)
    {
        foreach (JsonObject space in spaces.All)
        {
            string name = space.Text("metadata", "name") ?? "";
            bool isLeaving = space.Text("metadata", "deletionTimestamp") is not null;
            if (isLeaving)
                continue;
            await EnsureAsync(accounts, "serviceaccounts", name, "default", [], cancellationToken);
            await EnsureAsync(settings, "configmaps", name, "kube-root-ca.crt", new JsonObject
            {
                ["data"] = new JsonObject { ["ca.crt"] = authorityPem },
            }, cancellationToken);
        }
    }

    private async Task EnsureAsync(
        WatchCache known,
        string plural,
        string space,
        string name,
        JsonObject value,
        CancellationToken cancellationToken)
    {
        // The cache may be stale, so confirm with the server that the object is missing.
        if (known.Find(space, name) is not null
            || await client.FindAsync(ObjectPath.Core(plural, space, name), cancellationToken) is not null)
        {
            return;
        }

        value["metadata"] = new JsonObject { ["name"] = name };
        await client.CreateAsync(ObjectPath.Core(plural, space), value, cancellationToken);
    }
}
