using k8s.Models;
using Kv.Kubernetes.Client;
using Kv.Kubernetes.Json;
using Kv.Kubernetes.Metrics;
using Microsoft.Extensions.Logging;

namespace Kv.Kubernetes.LeaderElection;

/// <summary>Elects one active process with a Lease. The holder renews the Lease; other candidates take it once it has
/// not changed for the lease duration.
///
/// That duration is measured on the local clock from when the change was observed, because the holder's clock may be
/// skewed. Every write carries a resource version, so only one of two concurrent attempts succeeds.</summary>
public sealed class LeaderElector(
    IKubernetesClient client,
    LeaderElectionConfig config,
    RuntimeMetrics metrics,
    ILogger logger,
    TimeProvider time,
    Jitter jitter)
{
    private const double RetryJitter = 0.2;
    private const long NotYet = long.MinValue;

    private readonly string _name = $"{config.LeaseNamespace}/{config.LeaseName}";
    private V1Lease? _observed;
    private long _observedAt;
    private long _renewedAt; // send time of the last successful write: the earliest that others can see it
    private long _turnAt = NotYet;
    private volatile bool _leads;
    private bool _hasWritten; // whether a write was ever sent, with whatever result

    /// <summary>Whether this process held the lease at the last check and the lease cannot have expired since.
    /// </summary>
    public bool IsLeader => _leads && SinceRenewal < config.LeaseDuration;

    /// <summary>The time since the last attempt to acquire or renew the lease. A health check uses it to detect a stuck
    /// election loop.</summary>
    public TimeSpan SinceAttempt => Interlocked.Read(ref _turnAt) is var turnAt && turnAt == NotYet
        ? TimeSpan.Zero // not started yet, so not stuck
        : time.GetElapsedTime(turnAt);

    private TimeSpan SinceRenewal => time.GetElapsedTime(Interlocked.Read(ref _renewedAt));

    /// <summary>Waits until this process is the leader.</summary>
    public async Task AcquireAsync(CancellationToken cancellationToken)
    {
        metrics.LeaderElection.Set(config.LeaseName, leads: false);
        while (!await TryWithinAsync(config.RequestMax, cancellationToken))
            await PauseAsync(cancellationToken);
        _leads = true;
        metrics.LeaderElection.Set(config.LeaseName, leads: true);
        Log.LeaseTaken(logger, _name, config.Identity);
    }

    /// <summary>Renews the lease until stopped.</summary>
    /// <exception cref="LeadershipLostException">Another process took the lease, or renewal timed out.</exception>
    public async Task HoldAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await PauseAsync(cancellationToken);

            // Each request gets only part of the time until the renew deadline, so that a request which times out
            // leaves time for a retry.
            var left = config.RenewDeadline - SinceRenewal;
            var most = left < config.RequestMax ? left : config.RequestMax;
            if (most > TimeSpan.Zero && await TryWithinAsync(most, cancellationToken))
                continue;

            bool isTaken = _observed?.Spec.HolderIdentity is { Length: > 0 } holder && holder != config.Identity;
            if (isTaken || SinceRenewal >= config.RenewDeadline)
            {
                _leads = false;
                metrics.LeaderElection.Set(config.LeaseName, leads: false);
                Log.LeaseLost(logger, _name);
                throw new LeadershipLostException(_name);
            }
        }
    }

    /// <summary>Releases the lease so that another process can take over at once. Call only after all work has stopped.
    /// </summary>
    public async Task ReleaseAsync(CancellationToken cancellationToken)
    {
        if (!_hasWritten)
            return;
        _leads = false;
        metrics.LeaderElection.Set(config.LeaseName, leads: false);
        try
        {
            // Read the Lease again, because the server may have applied a write whose response never arrived.
            await client.ModifyAsync<V1Lease>(config.LeaseName, config.LeaseNamespace, TryFree, cancellationToken);
        }
        catch (Exception exception) when (RequestFailures.Include(exception) || exception is OperationCanceledException)
        {
            Log.LeaseNotReleased(logger, _name, exception.Message);
        }
    }

    private bool TryFree(V1Lease lease)
    {
        if (lease.Spec.HolderIdentity != config.Identity)
            return false;
        lease.Spec.HolderIdentity = "";
        lease.Spec.LeaseDurationSeconds = 1;
        lease.Spec.RenewTime = time.GetUtcNow().UtcDateTime;
        return true;
    }

    private Task PauseAsync(CancellationToken cancellationToken) =>
        Task.Delay(jitter.Between(config.RetryPeriod, config.RetryPeriod * (1 + RetryJitter)), time, cancellationToken);

    private async Task<bool> TryWithinAsync(TimeSpan most, CancellationToken cancellationToken)
    {
        using var limit = new CancellationTokenSource(most, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, limit.Token);
        try
        {
            return await TryAsync(either.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return false;
        }
    }

    /// <summary>Makes one attempt to take or renew the lease. Returns whether this process now holds the
    /// lease.</summary>
    private async Task<bool> TryAsync(CancellationToken cancellationToken)
    {
        Interlocked.Exchange(ref _turnAt, time.GetTimestamp());
        try
        {
            // Fast path: renew without reading first. If another process changed the lease, the server reports a
            // conflict.
            if (_leads && _observed is not null && await TryRenewAsync(_observed, cancellationToken))
                return true;

            metrics.LeaderElection.CountSlowPath(config.LeaseName);
            var lease = await client.GetAsync<V1Lease>(config.LeaseName, config.LeaseNamespace, cancellationToken);
            if (lease is null)
            {
                // A deleted Lease is not free at once, because its holder is still working, and creates the Lease again
                // at its next renewal.
                if (_observed is not null && IsHeldByAnother(_observed))
                    return false;
                await WriteAsync(() => client.CreateAsync(NewLease(), cancellationToken));
                return true;
            }

            if (!IsSame(lease, _observed))
                Observe(lease);
            return !IsHeldByAnother(lease) && await TryRenewAsync(lease, cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsConflict || exception.IsAlreadyExists)
        {
            return false;
        }
        catch (Exception exception) when (RequestFailures.Include(exception))
        {
            Log.LeaseFailed(logger, _name, exception.Message);
            return false;
        }
    }

    private async Task<bool> TryRenewAsync(V1Lease lease, CancellationToken cancellationToken)
    {
        var now = time.GetUtcNow().UtcDateTime;
        var next = KubernetesJson.Clone(lease);
        bool isOurs = lease.Spec.HolderIdentity == config.Identity;
        next.Spec.HolderIdentity = config.Identity;
        next.Spec.LeaseDurationSeconds = (int)config.LeaseDuration.TotalSeconds;
        next.Spec.RenewTime = now;
        if (!isOurs)
        {
            next.Spec.AcquireTime = now;
            next.Spec.LeaseTransitions = (lease.Spec.LeaseTransitions ?? 0) + 1;
        }

        try
        {
            await WriteAsync(() => client.PatchAsync(lease, next, cancellationToken));
            return true;
        }
        catch (KubernetesException exception) when (exception.IsConflict || exception.IsNotFound)
        {
            return false;
        }
    }

    private async Task WriteAsync(Func<Task<V1Lease>> write)
    {
        long sentAt = time.GetTimestamp();
        _hasWritten = true;
        Observe(await write());
        Interlocked.Exchange(ref _renewedAt, sentAt);
    }

    private bool IsHeldByAnother(V1Lease lease)
    {
        if (string.IsNullOrEmpty(lease.Spec.HolderIdentity) || lease.Spec.HolderIdentity == config.Identity)
            return false;
        var goodFor = TimeSpan.FromSeconds(lease.Spec.LeaseDurationSeconds ?? config.LeaseDuration.TotalSeconds);
        return time.GetElapsedTime(Interlocked.Read(ref _observedAt)) < goodFor;
    }

    private void Observe(V1Lease lease)
    {
        if (lease.Spec.HolderIdentity != config.Identity
            && lease.Spec.HolderIdentity != _observed?.Spec.HolderIdentity)
        {
            Log.LeaseHeldByAnother(logger, _name, lease.Spec.HolderIdentity);
        }

        _observed = lease;
        Interlocked.Exchange(ref _observedAt, time.GetTimestamp());
    }

    private static bool IsSame(V1Lease lease, V1Lease? other)
    {
        if (other is null)
            return false;
        return lease.Spec.HolderIdentity == other.Spec.HolderIdentity
            && lease.Spec.RenewTime == other.Spec.RenewTime
            && lease.Spec.AcquireTime == other.Spec.AcquireTime
            && lease.Spec.LeaseTransitions == other.Spec.LeaseTransitions;
    }

    private V1Lease NewLease()
    {
        var now = time.GetUtcNow().UtcDateTime;
        return new V1Lease
        {
            Metadata = new() { Name = config.LeaseName, NamespaceProperty = config.LeaseNamespace },
            Spec = new()
            {
                HolderIdentity = config.Identity,
                LeaseDurationSeconds = (int)config.LeaseDuration.TotalSeconds,
                AcquireTime = now,
                RenewTime = now,
                LeaseTransitions = 0,
            },
        };
    }
}
