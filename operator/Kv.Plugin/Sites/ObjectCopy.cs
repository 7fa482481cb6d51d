using System.Text.Json.Nodes;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

internal enum CopyState
{
    /// <summary>Only the source's site has the object.</summary>
    ToCreate,

    /// <summary>The standby's site already has the object.</summary>
    Exists,

    /// <summary>The standby's site has the object with other contents, which are kept.</summary>
    Differs,

    /// <summary>Neither site has the object.</summary>
    Missing,
}

/// <summary>An object that a standby needs at its site.</summary>
/// <param name="Purpose">What the object is for, as the plan shows it.</param>
internal sealed record ObjectCopy(string Kind, string Name, CopyState State, string Purpose)
{
    /// <summary>The manifest that creates the copy. It is null if the source's site lacks the object. The manifest of a
    /// Secret must never be printed.</summary>
    public JsonObject? Manifest { get; init; }

    /// <summary>Whether the standby cannot work at all without the object.</summary>
    public bool IsRequired { get; init; }

    /// <summary>Whether the copy takes the place of an earlier copy.</summary>
    public bool Replaces { get; init; }

    public bool IsSecret => Kind == SpecReferences.Secret;

    public string Title => $"{Kind} {Name}";

    /// <summary>Creates the copy at the standby's site, if that is needed.</summary>
    public async Task WriteAsync(Kubectl standby)
    {
        if (State != CopyState.ToCreate && !Replaces)
            return;
        Kubectl site = standby with { Namespace = Manifest.Text("metadata.namespace") };
        await (Replaces ? site.ReplaceAsync(Manifest!) : site.CreateAsync(Manifest!));
    }

    public static JsonObject ManifestOf(string apiVersion, string kind, string name, string @namespace) => new()
    {
        ["apiVersion"] = apiVersion,
        ["kind"] = kind,
        ["metadata"] = new JsonObject { ["name"] = name, ["namespace"] = @namespace },
    };
}
