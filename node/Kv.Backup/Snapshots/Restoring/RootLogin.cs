using System.Buffers.Binary;
using System.Text;
using Authpb;
using Google.Protobuf;
using Kv.Files.Pages;
using Kv.Primitives;
using Kv.Store;

namespace Kv.Backup;

/// <summary>A user that gets the root role and a password during a restore, so that the administrator can log in
/// without knowing the passwords in the snapshot.</summary>
public sealed record RootLogin(string Name, string Password)
{
    private const string UserVariable = "KV_RESTORE_ROOT_USER";
    private const string PasswordVariable = "KV_RESTORE_ROOT_PASSWORD";
    private const string ArchiverUserVariable = "KV_RESTORE_ARCHIVER_USER";
    private const string ArchiverPasswordVariable = "KV_RESTORE_ARCHIVER_PASSWORD";

    /// <returns>Null if neither variable is set.</returns>
    public static RootLogin? Read(Func<string, string?> variable) =>
        (Trim(variable(UserVariable)), Trim(variable(PasswordVariable))) switch
        {
            (null or "", null or "") => null,
            ({ Length: > 0 } name, { Length: > 0 } password) => new RootLogin(name, password),
            _ => throw new CommandFailedException($"set both {UserVariable} and {PasswordVariable}, or neither"),
        };

    /// <summary>Reads the login that the operator passes for a promoted cluster's archiver. An incomplete login must
    /// not stop a promotion, so the result is then null.</summary>
    public static RootLogin? ReadArchiver(Func<string, string?> variable) =>
        (Trim(variable(ArchiverUserVariable)), Trim(variable(ArchiverPasswordVariable)))
            is ({ Length: > 0 } name, { Length: > 0 } password)
            ? new RootLogin(name, password)
            : null;

    /// <summary>Does nothing if authentication is off. Every member of the new cluster stores the same bytes.</summary>
    public void AddTo(PageFile pages, WriteTransaction write, ulong clusterId)
    {
        byte[] name = Encoding.UTF8.GetBytes(Name);
        User user;
        Span<byte> revision = stackalloc byte[sizeof(ulong)];
        using (var read = pages.BeginRead())
        {
            if (!read.TryOpenBucket("auth"u8, out var auth) || !auth.TryGet("authEnabled"u8, out var enabled) ||
                enabled is not [1] || !auth.TryGet("authRevision"u8, out var before))
            {
                return;
            }

            BinaryPrimitives.WriteUInt64BigEndian(revision, BinaryPrimitives.ReadUInt64BigEndian(before) + 1);
            user = read.TryOpenBucket("authUsers"u8, out var users) && users.TryGet(name, out var row)
                ? User.Parser.ParseFrom(row)
                : new User { Name = ByteString.CopyFrom(name) };
        }

        string[] roles = [.. user.Roles.Union([AuthStore.Root]).Order(StringComparer.Ordinal)];
        user.Roles.Clear();
        user.Roles.AddRange(roles);
        user.Options = new UserAddOptions();
        user.Password = ByteString.CopyFrom(LoggedPassword.Hash(Password, new GlobalEntryId(clusterId, 0)));
        write.CreateBucketIfMissing("authUsers"u8).Put(name, user.ToByteArray());
        write.CreateBucketIfMissing("auth"u8).Put("authRevision"u8, revision);
    }

    private static string? Trim(string? value) => value?.TrimEnd('\r', '\n');
}
