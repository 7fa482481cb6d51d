using k8s.Models;
using Kv.Backup.Cli.Age;
using Kv.Kubernetes;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Resources.MemberPods;
using Kv.Primitives;

namespace Kv.Operator.Backups.Destinations;

/// <summary>The public keys that belong to the private keys in a cluster's identity Secret, from which restores decrypt
/// backups. The public keys show which backups a restore could decrypt, without reading any backup.</summary>
/// <param name="Secret">The name of the Secret.</param>
/// <param name="Held">The public keys. The value is null if the Secret does not exist, which need not be a problem,
/// because the private keys may be kept outside Kubernetes.</param>
internal sealed record BackupKeys(string Secret, IReadOnlyList<string>? Held)
{
    private const int KeysMax = 256;

    /// <summary>The message for the user if the Secret with the private keys fits none of the public keys (recipients)
    /// for which backups are encrypted.</summary>
    public string Mismatch =>
        $"The Secret {Secret} has no private key for any of encryption.recipients, or its key " +
        $"{RestoreSource.IdentityKey} has an invalid line. Correct the Secret or the recipients.";

    /// <summary>Reads the Secret with the private keys that decrypt backups, and derives their public keys. A missing
    /// Secret is no error, and leaves <see cref="Held"/> null.</summary>
    public static async Task<BackupKeys> ReadAsync(
        IKubernetesClient client, string @namespace, string name, CancellationToken cancellationToken)
    {
        V1Secret? secret = await client.GetAsync<V1Secret>(name, @namespace, cancellationToken);
        return new BackupKeys(name, secret is null ? null : RecipientsOf(secret.Text(RestoreSource.IdentityKey)));
    }

    /// <summary>Derives the public keys from the text of an age identity file.</summary>
    /// <returns>The public keys; none if any line is invalid, because a restore then rejects the whole file.</returns>
    public static string[] RecipientsOf(string identities)
    {
        try
        {
            return [.. AgeKeys.ParseIdentities(identities).Take(KeysMax).Select(AgeKeys.RecipientOf)];
        }
        catch (CommandFailedException)
        {
            return [];
        }
    }

    /// <summary>Returns the public keys for which a snapshot is encrypted. The list is empty for an unencrypted
    /// snapshot, and for an imported snapshot, whose keys are not known.</summary>
    public static IList<string> RecipientsOf(V1KvSnapshot snapshot) =>
        snapshot.Spec.Destination.Encryption?.Recipients ?? snapshot.Status?.Recipients ?? [];

    /// <summary>Whether the Secret exists but has no private key for any of these recipients, so that it cannot decrypt
    /// a file that is encrypted for them. The result is false for an unencrypted file.</summary>
    public bool Lack(ICollection<string> recipients) => recipients.Count > 0 && Held?.Any(recipients.Contains) == false;

    /// <summary>Lists the public keys for which existing backups are encrypted, but which are no longer configured.
    /// Each entry says until when a backup needs the key, and whether the Secret cannot decrypt such a
    /// backup.</summary>
    /// <param name="present">The public keys that are configured now.</param>
    /// <param name="recipientsOf">Returns the public keys for which a backup is encrypted.</param>
    /// <param name="expiryOf">Returns when retention deletes a backup, or null if that is not known.</param>
    /// <returns>Null if no backup has such a key.</returns>
    public KvOldKeyStatus[]? FindOld<T>(
        IEnumerable<T> backups, IList<string> present, Func<T, IList<string>> recipientsOf, Func<T, DateTime?> expiryOf)
    {
        List<(string Key, DateTime? Until, bool IsMissing)> oldKeyUses = [];
        foreach (T backup in backups)
        {
            foreach (string key in recipientsOf(backup).Except(present))
                oldKeyUses.Add((key, expiryOf(backup), Lack(recipientsOf(backup))));
        }

        KvOldKeyStatus[] old =
        [
            .. oldKeyUses
                .GroupBy(use => use.Key)
                .OrderBy(uses => uses.Key, StringComparer.Ordinal)
                .Take(KvOldKeyStatus.CountMax)
                .Select(uses => new KvOldKeyStatus
                {
                    Recipient = uses.Key,
                    NeededUntil = uses.Any(use => use.Until is null) ? null : uses.Max(use => use.Until),
                    Missing = uses.Any(use => use.IsMissing) ? true : null,
                }),
        ];
        return old.Length > 0 ? old : null;
    }

    /// <summary>Returns one sentence for each encryption key that is no longer configured but that older backups still
    /// need, to append to a condition's message.</summary>
    public string Describe(IEnumerable<KvOldKeyStatus>? old) => string.Concat(old?.Select(key =>
        $" Older backups need the private key of {key.Recipient} until " +
        (key.NeededUntil is { } time ? $"about {time:u}" : "they are deleted") +
        (key.Missing == true ? $", but the Secret {Secret} lacks it." : ".")) ?? []);
}
