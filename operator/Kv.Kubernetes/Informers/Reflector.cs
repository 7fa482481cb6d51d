using k8s.Models;
using Kv.Kubernetes.Client;

namespace Kv.Kubernetes.Informers;

/// <summary>Lists and watches one namespace for an informer, and tracks the last resource version seen.</summary>
internal sealed class Reflector<TEntity>(
    IKubernetesClient client,
    InformerOptions options,
    string? @namespace,
    TimeProvider time,
    Jitter jitter)
    where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
{
    // The shortest timeout of a watch. As in client-go, each watch gets a random timeout above it, to spread the
    // reconnects.
    private static readonly TimeSpan WatchLeast = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan WatchMost = TimeSpan.FromMinutes(10);

    /// <summary>A watch counts as dead if it is silent for its requested timeout plus this margin.</summary>
    private static readonly TimeSpan IdleGrace = TimeSpan.FromSeconds(30);

    /// <summary>A watch that ends sooner than this without any event counts as failed.</summary>
    private static readonly TimeSpan SuccessfulWatchMin = TimeSpan.FromSeconds(1);

    private string? _version;
    private bool _hasWatched = true;

    public bool NeedsList => _version is null;

    /// <summary>Lists all objects, and remembers the resource version from which the next watch starts.</summary>
    /// <param name="skip">Called for objects that cannot be deserialized.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    public async Task<KubernetesList<TEntity>> ListAsync(
        Func<TEntity, TEntity> prepare, Action<UnreadableObject> skip, CancellationToken cancellationToken)
    {
        // Pass no resource version, so that the list cannot be older than events already seen.
        var list = await client.ListAllAsync(
            new ListOptions
            {
                Namespace = @namespace,
                LabelSelector = options.LabelSelector,
                FieldSelector = options.FieldSelector,
                MetadataOnly = options.MetadataOnly,
                OnUnreadable = skip,
            },
            prepare,
            cancellationToken);
        _version = list.Metadata.ResourceVersion ?? throw new IOException("The list response has no resourceVersion.");
        return list;
    }

    /// <summary>Runs one watch to its end. Returns true if the watch delivered an event, or lasted long enough to count
    /// as successful.</summary>
    public async Task<bool> WatchAsync(
        Action<WatchEventType, TEntity> apply, Action<UnreadableObject> skip, CancellationToken cancellationToken)
    {
        var timeout = jitter.Between(WatchLeast, WatchMost);
        bool hasSeen = false;
        void Move(string? version)
        {
            _version = version ?? _version;
            hasSeen = true;
            _hasWatched = true;
        }

        var request = new WatchOptions
        {
            Namespace = @namespace,
            LabelSelector = options.LabelSelector,
            FieldSelector = options.FieldSelector,
            MetadataOnly = options.MetadataOnly,
            ResourceVersion = _version,
            AllowBookmarks = true,
            Timeout = timeout,
            IdleMax = timeout + IdleGrace,
            OnUnreadable = unreadable =>
            {
                skip(unreadable);
                Move(unreadable.ResourceVersion);
            },
        };
        long start = time.GetTimestamp();
        await foreach ((var type, var entity) in client.WatchAsync<TEntity>(request, cancellationToken))
        {
            apply(type, entity);
            Move(entity.ResourceVersion());
        }

        return hasSeen || time.GetElapsedTime(start) >= SuccessfulWatchMin;
    }

    /// <summary>Forgets the last resource version, so that the informer lists again. The result says whether even the
    /// watch after a fresh list has expired, in which case the caller should back off.</summary>
    public ForgetOutcome Forget()
    {
        _version = null;
        bool isFirst = _hasWatched;
        _hasWatched = false;
        return isFirst ? ForgetOutcome.First : ForgetOutcome.Again;
    }
}

internal enum ForgetOutcome
{
    First,

    /// <summary>No watch has delivered an event since the previous relist.</summary>
    Again,
}
