using System.Collections.Concurrent;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Members;

namespace Kv.Operator.Access.Users;

/// <summary>Caches which users of one cluster the operator has verified. The cache is discarded when another client
/// changes users or roles. Losing it only causes another check.</summary>
internal sealed class AuthMemory
{
    private readonly ConcurrentDictionary<string, CheckedUser> _users = new();

    /// <summary>The auth state at which the cached results are valid.</summary>
    public (string? Cluster, ulong Revision, bool IsEnabled) State { get; set; }

    /// <summary>Since when all Secrets have been read; null if the last pass has left work.</summary>
    public DateTimeOffset? CheckedSince { get; set; }

    /// <summary>What the operator connected with in that pass. The users' Secrets get its CA bundle, and the store
    /// gets its password.</summary>
    public (TlsCredentials? Trust, MemberLogin? Login) CheckedWith { get; set; }

    public OwnUsers? Own { get; set; }

    /// <summary>The etcd user names that KvUsers asked for at the last complete removal of orphaned users; null if a
    /// removal is due.</summary>
    public HashSet<string>? Swept { get; set; }

    public CheckedUser? Of(V1KvUser user) => _users.GetValueOrDefault(user.Uid());

    public void Note(V1KvUser user, CheckedUser check) => _users[user.Uid()] = check;

    /// <summary>A pass checks only some of the unchanged users.</summary>
    /// <returns>Null if a user has a problem, which may end without any event.</returns>
    public DateTimeOffset? OldestCheck(DateTimeOffset now) => _users.Values.All(check => check.Password is not null)
        ? _users.Values.Select(check => check.At).Append(now).Min()
        : null;

    public void KeepOnly(IEnumerable<string> uids)
    {
        foreach (string gone in _users.Keys.Except(uids))
            _users.TryRemove(gone, out _);
    }
}

/// <param name="Input">A fingerprint of the check's inputs, other than etcd's state and the Secret.</param>
/// <param name="Password">Empty for a user without one; null if the user is not ready.</param>
internal sealed record CheckedUser(string Input, string? Password, DateTimeOffset At);
