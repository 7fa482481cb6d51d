using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using BCrypt.Net;
using Kv.Primitives;
using Kv.Store;
using Hashing = BCrypt.Net.BCrypt;

namespace Kv.Server.Tokens;

/// <summary>Hashes and verifies passwords. bcrypt is slow by design (about 50 ms at cost 10), so it runs on dedicated
/// threads. A few checks a second run at normal priority, so that a login on a busy machine does not time out. The rest
/// run at low priority, on one thread per two processors, so that a flood of logins does not delay reads and writes. If
/// their queue is full, requests are rejected at once. During a flood, checks get normal priority only if the others
/// are starved. Otherwise they would occupy the processors that the flood leaves to the requests.</summary>
internal sealed class PasswordLane : IDisposable
{
    // bcrypt uses only the first 72 bytes. Go's implementation refuses to hash longer passwords.
    private const int PasswordBytesMax = 72;

    private const int HashLength = 60;
    private const int AffordableCost = 13; // about half a second
    private const int WaitingPerThread = 64;

    // After a burst of this size, checks at normal priority use about a quarter of one processor.
    private const int PromptBurst = 8;
    private static readonly TimeSpan PromptInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan TellingMin = TimeSpan.FromMilliseconds(10);

    private readonly BlockingCollection<Work> _prompt = [with(PromptBurst)];
    private readonly BlockingCollection<Work> _waiting;
    private readonly Lock _lock = new();
    private readonly TimeProvider _time;
    private readonly int _burst;
    private readonly int _cost;
    private readonly string _nobodys;
    private double _promptAllowance; // guarded by _lock
    private long _allowanceAt; // guarded by _lock
    private volatile bool _isStarved = true;

    /// <param name="cost">The bcrypt cost for new hashes: 2^cost rounds.</param>
    public PasswordLane(int cost)
        : this(cost, Math.Max(1, Environment.ProcessorCount / 2), WaitingPerThread, PromptBurst)
    {
    }

    internal PasswordLane(int cost, int threads, int waitingPerThread, int burst = 0, TimeProvider? time = null)
    {
        _cost = cost;
        _time = time ?? TimeProvider.System;
        (_burst, _promptAllowance, _allowanceAt) = (burst, burst, _time.GetTimestamp());
        _nobodys = $"$2a${cost:00}$" + new string('.', 53);
        _waiting = [with(threads * waitingPerThread)];
        for (int index = 0; index < threads; index++)
            new Thread(RunAtLowPriority) { IsBackground = true, Name = $"passwords-{index}" }.Start();
        new Thread(RunPromptly) { IsBackground = true, Name = "passwords" }.Start();
    }

    /// <summary>Returns the bcrypt hash in base64, the form used in Raft entries. Throws with etcd's status if the
    /// password is too long or the queue is full.</summary>
    /// <param name="offered">Returned instead, if it is a hash of this password at the lowest cost. A client that
    /// generates long random passwords can so add many users quickly.</param>
    public Task<string> HashAsync(string password, string offered, CancellationToken cancellationToken)
    {
        if (Encoding.UTF8.GetByteCount(password) > PasswordBytesMax)
            throw GrpcErrors.ToException(KvError.PasswordTooLong);
        return Enqueue(
            () => IsQuickHashOf(password, offered)
                ? Convert.ToBase64String(Convert.FromBase64String(offered))
                : Convert.ToBase64String(Encoding.ASCII.GetBytes(Hashing.HashPassword(password, _cost))),
            cancellationToken);
    }

    /// <summary>Whether the password matches the hash. Pass a null hash for an unknown user: the check takes just as
    /// long, so timing does not reveal which users exist.</summary>
    public Task<bool> VerifyPasswordAsync(string password, string? hash, CancellationToken cancellationToken) =>
        Enqueue(() => Verify(password, hash ?? _nobodys) && hash is not null, cancellationToken);

    /// <summary>Whether a stored hash can be checked in a reasonable time. Root may store a hash whose check would take
    /// days, and must still be able to replace that hash.</summary>
    public bool IsAffordable(ReadOnlySpan<byte> hash)
    {
        // A hash begins like "$2a$10$", where 10 is its cost.
        return hash.Length == HashLength && int.TryParse(hash[4..6], CultureInfo.InvariantCulture, out int cost) &&
            cost <= Math.Max(_cost, AffordableCost);
    }

    /// <summary>Lets the threads exit after they finish the queued work.</summary>
    public void Dispose()
    {
        _waiting.CompleteAdding();
        _prompt.CompleteAdding();
    }

    private static bool IsQuickHashOf(string password, string offered)
    {
        Span<byte> hash = stackalloc byte[HashLength];
        return Convert.TryFromBase64String(offered, hash, out _) && hash.StartsWith("$2a$04$"u8) &&
            Verify(password, Encoding.ASCII.GetString(hash));
    }

    // The stored hash may be malformed if another program wrote it. No password matches in that case.
    private static bool Verify(string password, string hash)
    {
        try
        {
            return Hashing.Verify(password, hash);
        }
        catch (SaltParseException)
        {
            return false;
        }
        catch (ArgumentException)
        {
            return false;
        }
    }

    internal Task<T> Enqueue<T>(Func<T> work, CancellationToken cancellationToken)
    {
        var done = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        var item = new Work(() => Finish(done, work, cancellationToken));
        bool hasRoom = !_waiting.IsAddingCompleted && (TryAddPrompt(item) || _waiting.TryAdd(item));
        return hasRoom ? done.Task : throw GrpcErrors.ToException(KvError.TooManyRequests);
    }

    private bool TryAddPrompt(Work item)
    {
        lock (_lock)
        {
            long now = _time.GetTimestamp();
            double earned = _time.GetElapsedTime(_allowanceAt, now) / PromptInterval;
            (_promptAllowance, _allowanceAt) = (Math.Min(_burst, _promptAllowance + earned), now);
            if (_promptAllowance < 1 || (_waiting.Count > 0 && !_isStarved) || !_prompt.TryAdd(item))
                return false;
            _promptAllowance--;
            return true;
        }
    }

    // Skips the work if the caller has cancelled.
    private static void Finish<T>(TaskCompletionSource<T> done, Func<T> work, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested)
            done.TrySetCanceled(cancellationToken);
        else
            done.TrySetResult(work());
    }

    private void RunAtLowPriority()
    {
        ThreadPriorities.LowerPriority();
        foreach (Work next in _waiting.GetConsumingEnumerable())
        {
            (long began, TimeSpan used) = (_time.GetTimestamp(), ThreadPriorities.CpuTime);
            next.Run();

            // Work that was cancelled is too short to tell.
            TimeSpan took = _time.GetElapsedTime(began);
            if (took >= TellingMin)
                _isStarved = took > 2 * (ThreadPriorities.CpuTime - used);
        }
    }

    private void RunPromptly()
    {
        foreach (Work next in _prompt.GetConsumingEnumerable())
            next.Run();
    }

    private readonly record struct Work(Action Run);
}
