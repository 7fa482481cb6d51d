using System.Collections.Concurrent;
using System.Reflection;
using k8s.Models;

namespace Kv.Kubernetes.Entities;

/// <summary>The API names of a resource type, cached from its <see cref="KubernetesEntityAttribute"/>.</summary>
public sealed record EntityKind(string Group, string Version, string Kind, string Plural)
{
    private static readonly ConcurrentDictionary<Type, EntityKind?> Known = new();

    /// <summary>The kind's apiVersion, which is "group/version", or only the version for the core group.</summary>
    public string ApiVersion { get; } = Group.Length == 0 ? Version : $"{Group}/{Version}";

    /// <exception cref="ArgumentException">The type has no <see cref="KubernetesEntityAttribute"/>.</exception>
    public static EntityKind Of<T>() => Of(typeof(T));

    /// <inheritdoc cref="Of{T}"/>
    public static EntityKind Of(Type type) =>
        Find(type) ?? throw new ArgumentException($"{type.Name} has no [KubernetesEntity].", nameof(type));

    internal static EntityKind? Find(Type type) => Known.GetOrAdd(type, static each =>
        each.GetCustomAttribute<KubernetesEntityAttribute>() is { } attribute
            ? new EntityKind(attribute.Group, attribute.ApiVersion, attribute.Kind, attribute.PluralName)
            : null);
}
