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

    /// <summary>The standby's site has the object with other contents, which give way to the source's.</summary>
    ToReplace,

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

    /// <summary>Whether the object is part of the <see cref="SiteIdentity"/>.</summary>
    public bool IsIdentity { get; init; }

    public bool IsChange => State is CopyState.ToCreate or CopyState.ToReplace;

    public bool IsSecret => Kind == SpecReferences.Secret;

    public string Title => $"{Kind} {Name}";

    /// <summary>Returns the entry for a site that gives up its identity.</summary>
    public ObjectCopy WithSourcesIdentity() =>
        IsIdentity && State == CopyState.Differs ? this with { State = CopyState.ToReplace, Replaces = true } : this;

    /// <summary>Creates the copy at the standby's site, if that is needed.</summary>
    public async Task WriteAsync(Kubectl standby)
    {
        if (!IsChange && !Replaces)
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
