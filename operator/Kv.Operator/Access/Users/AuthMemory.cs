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

    /// <summary>The cluster's state at the last check. If it changes, all users are checked again. <c>Cluster</c> joins
    /// the cluster's ID and the TLS state of its client port. <c>Revision</c> is etcd's auth revision, which rises with
    /// each change to users or roles. <c>IsEnabled</c> says whether authentication is on.</summary>
    public (string? Cluster, ulong Revision, bool IsEnabled) State { get; set; }

    /// <summary>The time since which every KvUser's Secret has been read, which decides when they are read again. Null
    /// if the last pass has left work undone, or has found a problem.</summary>
    public DateTimeOffset? CheckedSince { get; set; }

    /// <summary>The operator's TLS credentials and login in the last full pass. A change needs another full pass,
    /// because the KvUsers' Secrets contain that CA bundle, and etcd must have that password.</summary>
    public (TlsCredentials? Trust, MemberLogin? Login) CheckedWith { get; set; }

    /// <summary>The users of the operator and its Jobs as they were last set up in etcd; null before that.</summary>
    public OwnUsers? Own { get; set; }

    /// <summary>The fingerprint of root's Secret when root was last set up in etcd, and the resulting
    /// status.auth.rootLogin; both are null before that.</summary>
    public (string? Fingerprint, string? Status) RootLogin { get; set; }

    /// <summary>The user names that KvUsers asked for when the unwanted etcd users were last deleted; null until that
    /// cleanup has been completed.</summary>
    public HashSet<string>? Swept { get; set; }

    public CheckedUser? Of(V1KvUser user) => _users.GetValueOrDefault(user.Uid());

    public void Note(V1KvUser user, CheckedUser check) => _users[user.Uid()] = check;

    /// <summary>Returns the time of the least recent check of any KvUser, or <paramref name="now"/> if there are no
    /// KvUsers. The times differ because each pass checks only some of the unchanged users.</summary>
    /// <returns>Null if a KvUser has a problem. Passes must then keep checking, because the problem may end without any
    /// event.</returns>
    public DateTimeOffset? OldestCheck(DateTimeOffset now)
    {
        bool hasProblem = _users.Values.Any(check => check.Password is null);
        return hasProblem ? null : _users.Values.Select(check => check.At).Append(now).Min();
    }

    public void KeepOnly(IEnumerable<string> uids)
    {
        foreach (string gone in _users.Keys.Except(uids))
            _users.TryRemove(gone, out _);
    }
}

/// <summary>The result of the operator's last check of one KvUser.</summary>
/// <param name="Input">A fingerprint of the KvUser's and the cluster's settings at that check. A different fingerprint
/// causes a new check. It does not cover etcd's state or the Secret.</param>
/// <param name="Password">The password that the etcd user has. It is empty if the user has no password, and null if the
/// user is not ready.</param>
internal sealed record CheckedUser(string Input, string? Password, DateTimeOffset At);
