using System.Collections.Concurrent;
using k8s.Models;
using Kv.Kubernetes.Json;

namespace Kv.Kubernetes;

/// <summary>The Secrets that one routine reconcile has read, by their paths. Secrets are not watched, and several steps
/// of a reconcile need the same ones, so each step would otherwise cost a request.</summary>
internal sealed class SecretReads
{
    /// <summary>Work that a reconcile leaves running must not see an old Secret for ever.</summary>
    private static readonly TimeSpan AgeMax = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<string, (V1Secret Secret, DateTimeOffset At)> _byPath = new();

    public V1Secret? Find(string path, DateTimeOffset now) =>
        _byPath.TryGetValue(path, out var read) && now - read.At < AgeMax ? KubernetesJson.Clone(read.Secret) : null;

    public void Keep(string path, V1Secret secret, DateTimeOffset now) =>
        _byPath[path] = (KubernetesJson.Clone(secret), now);

    public void Forget(string path) => _byPath.TryRemove(path, out _);
}
