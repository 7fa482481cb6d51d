using System.Collections.Concurrent;
using System.Text;
using BCrypt.Net;
using Kv.Primitives;
using Kv.Store;
using Hashing = BCrypt.Net.BCrypt;

namespace Kv.Server.Tokens;

/// <summary>Hashes and verifies passwords. bcrypt is slow by design (about 50 ms at cost 10), so it runs on dedicated
/// low-priority threads, one per two processors. Logins therefore do not delay reads and writes. If the queue is full,
/// requests are rejected at once.</summary>
internal sealed class PasswordLane : IDisposable
{
    // bcrypt uses only the first 72 bytes. Go's implementation refuses to hash longer passwords.
    private const int PasswordBytesMax = 72;

    private const int WaitingPerThread = 64;

    private readonly BlockingCollection<Work> _waiting;
    private readonly int _cost;
    private readonly string _nobodys;

    /// <param name="cost">The bcrypt cost for new hashes: 2^cost rounds.</param>
    public PasswordLane(int cost)
        : this(cost, Math.Max(1, Environment.ProcessorCount / 2), WaitingPerThread)
    {
    }

    internal PasswordLane(int cost, int threads, int waitingPerThread)
    {
        _cost = cost;
        _nobodys = $"$2a${cost:00}$" + new string('.', 53);
        _waiting = new BlockingCollection<Work>(threads * waitingPerThread);
        for (int index = 0; index < threads; index++)
            new Thread(Run) { IsBackground = true, Name = $"passwords-{index}" }.Start();
    }

    /// <summary>Returns the bcrypt hash in base64, the form used in Raft entries. Throws with etcd's status if the
    /// password is too long or the queue is full.</summary>
    public Task<string> HashAsync(string password, CancellationToken cancelled)
    {
        if (Encoding.UTF8.GetByteCount(password) > PasswordBytesMax)
            throw GrpcErrors.ToException(KvError.PasswordTooLong);
        return Enqueue(
            () => Convert.ToBase64String(Encoding.ASCII.GetBytes(Hashing.HashPassword(password, _cost))), cancelled);
    }

    /// <summary>Whether the password matches the hash. Pass a null hash for an unknown user: the check takes just as
    /// long, so timing does not reveal which users exist.</summary>
    public Task<bool> VerifyPasswordAsync(string password, string? hash, CancellationToken cancelled) =>
        Enqueue(() => Verify(password, hash ?? _nobodys) && hash is not null, cancelled);

    /// <summary>Lets the threads exit after they finish the queued work.</summary>
    public void Dispose() => _waiting.CompleteAdding();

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

    private Task<T> Enqueue<T>(Func<T> work, CancellationToken cancelled)
    {
        var done = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        var item = new Work(() => Finish(done, work, cancelled));
        bool hasRoom = !_waiting.IsAddingCompleted && _waiting.TryAdd(item);
        return hasRoom ? done.Task : throw GrpcErrors.ToException(KvError.TooManyRequests);
    }

    // Skips the work if the caller has cancelled.
    private static void Finish<T>(TaskCompletionSource<T> done, Func<T> work, CancellationToken cancelled)
    {
        if (cancelled.IsCancellationRequested)
            done.TrySetCanceled(cancelled);
        else
            done.TrySetResult(work());
    }

    private void Run()
    {
        ThreadPriorities.LowerPriority();
        foreach (Work next in _waiting.GetConsumingEnumerable())
            next.Run();
    }

    private readonly record struct Work(Action Run);
}
