using System.Text;
using System.Text.Json.Nodes;
using Kv.Sandbox.Client;
using Kv.Sandbox.Json;

namespace Kv.Sandbox.Kubelet;

/// <summary>Creates a pod's volumes as directories. Secret and ConfigMap volumes are updated atomically, by writing a
/// new directory and switching a symlink to it.</summary>
internal sealed class PodVolumes(SandboxClient client, JsonObject pod, string directory)
{
    private const string DataLink = "..data";
    private const long TokenSeconds = 3600;

    private readonly Dictionary<string, string> _written = [with(StringComparer.Ordinal)];
    private JsonObject? _current;

    private string Space => pod.Text("metadata", "namespace") ?? "";

    /// <summary>A volume's path on the host.</summary>
    public string PathOf(string name)
    {
        JsonObject? volume = pod.Items("spec", "volumes").FirstOrDefault(each => each.Text("name") == name);
        return volume.Text("hostPath", "path") ?? ClaimPaths.GetValueOrDefault(name) ?? Path.Combine(directory, name);
    }

    private Dictionary<string, string> ClaimPaths { get; } = [with(StringComparer.Ordinal)];

    /// <summary>Prepares all volumes. Returns an error message, or null on success.</summary>
    public async Task<string?> PrepareAsync(CancellationToken cancellationToken)
    {
        foreach (JsonObject volume in pod.Items("spec", "volumes"))
        {
            string name = volume.Text("name") ?? "";
            string? fault = volume.Text("persistentVolumeClaim", "claimName") is { } claim
                ? await FindClaimAsync(name, claim, cancellationToken)
                : await FillAsync(volume, cancellationToken);
            if (fault is not null)
                return fault;
        }

        return null;
    }

    /// <summary>Updates Secret, ConfigMap, downward API and projected volumes.</summary>
    /// <param name="current">The latest version of the pod, whose labels and annotations may have changed.</param>
    public async Task RefreshAsync(JsonObject current, CancellationToken cancellationToken)
    {
        _current = current;
        foreach (JsonObject volume in pod.Items("spec", "volumes"))
        {
            if ((volume["secret"] ?? volume["configMap"] ?? volume["downwardAPI"] ?? volume["projected"]) is not null)
                await FillAsync(volume, cancellationToken);
        }
    }

    public void Remove()
    {
        if (Directory.Exists(directory))
            Directory.Delete(directory, recursive: true);
    }

    private async Task<string?> FindClaimAsync(string name, string claimName, CancellationToken cancellationToken)
    {
        JsonObject? claim =
            await client.FindAsync(ObjectPath.Core("persistentvolumeclaims", Space, claimName), cancellationToken);
        if (claim is null)
            return $"persistentvolumeclaim \"{claimName}\" not found";
        if (claim.Text("status", "phase") != "Bound")
            return $"persistentvolumeclaim \"{claimName}\" is not bound";
        JsonObject? volume = await client.FindAsync(
            ObjectPath.Core("persistentvolumes", name: claim.Text("spec", "volumeName") ?? ""), cancellationToken);
        string? path = volume.Text("spec", "hostPath", "path");
        if (path is null)
            return $"the volume of \"{claimName}\" is no directory of this machine";
        Directory.CreateDirectory(path);
        ClaimPaths[name] = path;
        return null;
    }

    private async Task<string?> FillAsync(JsonObject volume, CancellationToken cancellationToken)
    {
        string path = PathOf(volume.Text("name") ?? "");
        Directory.CreateDirectory(path);
        JsonObject[] sources = volume.Map("projected") is { } projected
            ? [.. projected.Items("sources")]
            : [volume];
        if (volume["emptyDir"] is not null || volume["hostPath"] is not null)
            return null;
        SortedDictionary<string, byte[]> files = [with(StringComparer.Ordinal)];
        foreach (JsonObject source in sources)
        {
            if (await ReadAsync(source, files, cancellationToken) is { } fault)
                return fault;
        }

        string digest = Convert.ToHexString(System.Security.Cryptography.SHA256.HashData(
            [.. files.SelectMany(file => Encoding.UTF8.GetBytes(file.Key + "\0").Concat(file.Value))]));
        if (_written.GetValueOrDefault(path) == digest)
            return null;
        Write(path, digest[..12].ToLowerInvariant(), files);
        _written[path] = digest;
        return null;
    }

    private async Task<string?> ReadAsync(
        JsonObject source, SortedDictionary<string, byte[]> files, CancellationToken cancellationToken)
    {
        if (source.Map("secret") is { } secret)
        {
            return await ReadAsync("secrets", secret, secret.Text("secretName") ?? secret.Text("name") ?? "", files,
                cancellationToken);
        }

        if (source.Map("configMap") is { } map)
            return await ReadAsync("configmaps", map, map.Text("name") ?? "", files, cancellationToken);
        if (source.Map("downwardAPI") is { } downward)
        {
            foreach (JsonObject item in downward.Items("items"))
            {
                files[item.Text("path") ?? ""] = Encoding.UTF8.GetBytes(
                    PodFields.Find(_current ?? pod, item.Text("fieldRef", "fieldPath") ?? "") ?? "");
            }

            return null;
        }

        if (source.Map("serviceAccountToken") is { } token)
            files[token.Text("path") ?? "token"] = await GetTokenAsync(token, cancellationToken);
        return null;
    }

    private async Task<string?> ReadAsync(
        string plural,
        JsonObject source,
        string name,
        SortedDictionary<string, byte[]> files,
        CancellationToken cancellationToken)
    {
        JsonObject? found = await client.FindAsync(ObjectPath.Core(plural, Space, name), cancellationToken);
        if (found is null)
            return source.Flag("optional") ? null : $"{plural.TrimEnd('s')} \"{name}\" not found";
        Dictionary<string, byte[]> all = [];
        foreach ((string key, string text) in found.Pairs("data"))
            all[key] = plural == "secrets" ? Convert.FromBase64String(text) : Encoding.UTF8.GetBytes(text);
        foreach ((string key, string text) in found.Pairs("binaryData"))
            all[key] = Convert.FromBase64String(text);
        JsonObject[] items = [.. source.Items("items")];
        foreach (JsonObject item in items)
        {
            string key = item.Text("key") ?? "";
            if (!all.TryGetValue(key, out byte[]? bytes))
                return $"references non-existent {plural.TrimEnd('s')} key: {key}";
            files[item.Text("path") ?? key] = bytes;
        }

        if (items.Length > 0)
            return null;
        foreach ((string key, byte[] bytes) in all)
            files[key] = bytes;
        return null;
    }

    private async Task<byte[]> GetTokenAsync(JsonObject source, CancellationToken cancellationToken)
    {
        // Request the token only once; otherwise every refresh would look like a change.
        string key = $"token {source.ToJsonString()}";
        if (!_written.TryGetValue(key, out string? token))
        {
            string account = pod.Text("spec", "serviceAccountName") ?? "default";
            JsonObject answer = await client.CreateAsync(
                ObjectPath.Core("serviceaccounts", Space, account) + "/token",
                new JsonObject { ["spec"] = new JsonObject { ["expirationSeconds"] = TokenSeconds * 24 } },
                cancellationToken);
            token = answer.Text("status", "token") ?? "";
            _written[key] = token;
        }

        return Encoding.UTF8.GetBytes(token);
    }

    private static void Write(string path, string version, SortedDictionary<string, byte[]> files)
    {
        string folder = "..version-" + version;
        string target = Path.Combine(path, folder);
        if (Directory.Exists(target))
            Directory.Delete(target, recursive: true);
        foreach ((string name, byte[] bytes) in files)
        {
            string file = Path.Combine(target, name);
            Directory.CreateDirectory(Path.GetDirectoryName(file)!);
            File.WriteAllBytes(file, bytes);
        }

        Directory.CreateDirectory(target);
        string link = Path.Combine(path, DataLink);
        string fresh = link + "_tmp";
        string? before = new FileInfo(link).LinkTarget;
        File.Delete(fresh);
        File.CreateSymbolicLink(fresh, folder);
        SystemCalls.Rename(fresh, link);
        foreach (string top in files.Keys.Select(name => name.Split('/')[0]).Distinct())
        {
            string entry = Path.Combine(path, top);
            if (new FileInfo(entry).LinkTarget is null)
                File.CreateSymbolicLink(entry, Path.Combine(DataLink, top));
        }

        foreach (string entry in Directory.EnumerateFileSystemEntries(path))
        {
            string name = Path.GetFileName(entry);
            bool isGone = !name.StartsWith("..", StringComparison.Ordinal) && !Path.Exists(entry);
            if (isGone)
                File.Delete(entry);
        }

        if (before is not null && before != folder && Directory.Exists(Path.Combine(path, before)))
            Directory.Delete(Path.Combine(path, before), recursive: true);
    }
}
