using System.Text.Json.Nodes;
using Kv.Sandbox.Client;
using Kv.Sandbox.Json;

namespace Kv.Sandbox.Cluster;

/// <summary>Applies a manifest's objects in order, with server-side apply. Kinds are resolved through discovery, so a
/// manifest can define a CRD and then use it.</summary>
internal sealed class Applier(SandboxClient client, string manager)
{
    /// <exception cref="ApiFaultException">The server rejected an object.</exception>
    /// <exception cref="System.Text.Json.JsonException">The manifest is malformed.</exception>
    public async Task<IReadOnlyList<JsonObject>> ApplyAsync(string manifest, CancellationToken cancellationToken)
    {
        List<JsonObject> applied = [];
        foreach (JsonObject value in YamlReader.Read(manifest))
        {
            string path = await FindPathAsync(value, cancellationToken);
            applied.Add(await client.SendAsync(
                HttpMethod.Patch, $"{path}?fieldManager={manager}&force=true&fieldValidation=Strict", value,
                "application/apply-patch+yaml", cancellationToken));
        }

        return applied;
    }

    private async Task<string> FindPathAsync(JsonObject value, CancellationToken cancellationToken)
    {
        string apiVersion = value.Text("apiVersion") ?? "";
        string kind = value.Text("kind") ?? "";
        string root = apiVersion.Contains('/', StringComparison.Ordinal) ? $"/apis/{apiVersion}" : $"/api/{apiVersion}";
        JsonObject? list = await client.FindAsync(root, cancellationToken);
        JsonObject? found = list.Items("resources").FirstOrDefault(
            each => each.Text("kind") == kind && each.Text("name")?.Contains('/') == false);
        string plural = found.Text("name") ?? throw new ApiFaultException(
            404, new JsonObject { ["message"] = $"no matches for kind \"{kind}\" in version \"{apiVersion}\"" });
        string space = found.Flag("namespaced") ? value.Text("metadata", "namespace") ?? "default" : "";
        return ObjectPath.Of(apiVersion, plural, space, value.Text("metadata", "name") ?? "");
    }
}
