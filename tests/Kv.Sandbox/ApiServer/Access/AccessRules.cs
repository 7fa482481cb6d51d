using System.Text.Json.Nodes;
using Kv.Sandbox.ApiServer.Storage;
using Kv.Sandbox.ApiServer.Types;
using Kv.Sandbox.Json;

namespace Kv.Sandbox.ApiServer.Access;

/// <summary>Authorizes requests with RBAC. Roles and bindings are cached, and reloaded after any of them is written.
/// </summary>
internal sealed class AccessRules(ObjectStore store)
{
    private static readonly string Prefix = $"/registry/{BuiltInTypes.RbacGroup}/";

    // Discovery and health paths, which every authenticated user may read.
    private static readonly string[] PublicPaths =
        ["/api", "/apis", "/version", "/healthz", "/livez", "/readyz", "/openapi"];

    private volatile IReadOnlyList<JsonObject>? _objects;
    private int _changes;

    /// <summary>Called with every authorization decision, so that tests can see which permissions are used.</summary>
    public Action<Identity, AccessRequest, bool> OnDecision { get; set; } = (_, _, _) => { };

    /// <summary>Invalidates the cached roles and bindings.</summary>
    public void Forget()
    {
        Interlocked.Increment(ref _changes);
        _objects = null;
    }

    public async Task<bool> IsAllowedAsync(
        Identity identity, AccessRequest question, CancellationToken cancellationToken)
    {
        bool isAllowed = await AnswerAsync(identity, question, cancellationToken);
        OnDecision(identity, question, isAllowed);
        return isAllowed;
    }

    private async Task<bool> AnswerAsync(Identity identity, AccessRequest question, CancellationToken cancellationToken)
    {
        if (identity.IsMaster)
            return true;
        bool isKnown = identity.Groups.Contains(Identity.Authenticated);
        if (question.Resource.Length == 0)
        {
            return question.Path is "/healthz" or "/livez" or "/readyz" or "/version"
                || (isKnown && PublicPaths.Any(
                    path => question.Path == path || question.Path.StartsWith(path + "/", StringComparison.Ordinal)));
        }

        if (isKnown && question is { Verb: "create" } && question.Resource.StartsWith("selfsubject",
            StringComparison.Ordinal))
        {
            return true;
        }

        IReadOnlyList<JsonObject> rules = await GetRulesAsync(identity, question.Namespace, cancellationToken);
        return rules.Any(question.IsAllowedBy);
    }

    /// <summary>The rules bound to a user in a namespace.</summary>
    public async Task<IReadOnlyList<JsonObject>> GetRulesAsync(
        Identity identity, string space, CancellationToken cancellationToken)
    {
        IReadOnlyList<JsonObject> objects = _objects ?? await LoadAsync(cancellationToken);
        List<JsonObject> rules = [];
        foreach (JsonObject binding in objects.Where(each => IsBindingFor(each, identity, space)))
        {
            string? kind = binding.Text("roleRef", "kind");
            JsonObject? role = objects.FirstOrDefault(each =>
                each.Text("kind") == kind
                && each.Text("metadata", "name") == binding.Text("roleRef", "name")
                && (kind == "ClusterRole" || each.Text("metadata", "namespace") == space));
            rules.AddRange(role.Items("rules"));
        }

        return rules;
    }

    private static bool IsBindingFor(JsonObject binding, Identity identity, string space)
    {
        bool isHere = binding.Text("kind") == "ClusterRoleBinding"
            || (binding.Text("kind") == "RoleBinding" && binding.Text("metadata", "namespace") == space);
        return isHere && binding.Items("subjects").Any(subject => subject.Text("kind") switch
        {
            "User" => subject.Text("name") == identity.Name,
            "Group" => identity.Groups.Contains(subject.Text("name") ?? ""),
            "ServiceAccount" => identity.Name == Identity.OfServiceAccount(
                subject.Text("namespace") ?? binding.Text("metadata", "namespace") ?? "",
                subject.Text("name") ?? "").Name,
            _ => false,
        });
    }

    private async Task<IReadOnlyList<JsonObject>> LoadAsync(CancellationToken cancellationToken)
    {
        int changes = Volatile.Read(ref _changes);
        StoredList all = await store.ListAsync(Prefix, after: null, limit: 0, revision: 0, cancellationToken);
        IReadOnlyList<JsonObject> objects = [.. all.Objects.Select(each => each.Value)];
        if (changes == Volatile.Read(ref _changes))
            _objects = objects;
        return objects;
    }
}
