using k8s.Models;
using Kv.Backup.Cli.Age;
using Kv.Kubernetes;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Resources.MemberPods;
using Org.BouncyCastle.Math.EC.Rfc7748;

namespace Kv.Operator.Backups.Destinations;

/// <summary>The public halves of the private keys in an identity Secret. They show which backups a restore could
/// decrypt, without reading any.</summary>
/// <param name="Held">Null if there is no such Secret: the keys may be kept outside Kubernetes.</param>
internal sealed record BackupKeys(string Secret, IReadOnlyList<string>? Held)
{
    private const int KeysMax = 256;

    private static readonly string[] SkippedLines = ["#", "AGE-PLUGIN-", "AGE-SECRET-KEY-PQ-"];

    /// <summary>What to tell the user if no key fits.</summary>
    public string Mismatch =>
        $"The Secret {Secret} has no private key for any of encryption.recipients, or its key " +
        $"{RestoreSource.IdentityKey} has an invalid line. Correct the Secret or the recipients.";

    public static async Task<BackupKeys> ReadAsync(
        IKubernetesClient client, string @namespace, string name, CancellationToken cancellationToken)
    {
        V1Secret? secret = await client.GetAsync<V1Secret>(name, @namespace, cancellationToken);
        return new BackupKeys(name, secret is null ? null : RecipientsOf(secret.Text(RestoreSource.IdentityKey)));
    }

    /// <returns>Empty if a line is invalid, because a restore then rejects the whole file.</returns>
    public static string[] RecipientsOf(string identities)
    {
        byte[]?[] keys =
        [
            .. identities.TrimStart('\uFEFF')
                .Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
                .Where(line => !SkippedLines.Any(start => line.StartsWith(start, StringComparison.Ordinal)))
                .Take(KeysMax).Select(line => Bech32.Decode(line, "age-secret-key-")),
        ];
        return keys.All(key => key?.Length == X25519.ScalarSize) ? [.. keys.Select(key => RecipientOf(key!))] : [];
    }

    /// <returns>Empty for a plain snapshot, and for an imported one.</returns>
    public static IList<string> RecipientsOf(V1KvSnapshot snapshot) =>
        snapshot.Spec.Destination.Encryption?.Recipients ?? snapshot.Status?.Recipients ?? [];

    /// <summary>Whether the Secret exists and cannot decrypt a file for these recipients.</summary>
    public bool Lack(ICollection<string> recipients) => recipients.Count > 0 && Held?.Any(recipients.Contains) == false;

    /// <summary>Lists the keys of existing backups that are not among the present recipients.</summary>
    /// <param name="expiryOf">When retention deletes a backup; null if that is not known.</param>
    public KvOldKeyStatus[]? FindOld<T>(
        IEnumerable<T> backups, IList<string> present, Func<T, IList<string>> recipientsOf, Func<T, DateTime?> expiryOf)
    {
        KvOldKeyStatus[] old =
        [
            .. backups.SelectMany(backup => recipientsOf(backup).Except(present)
                    .Select(key => (Key: key, Until: expiryOf(backup), IsMissing: Lack(recipientsOf(backup)))))
                .GroupBy(use => use.Key).OrderBy(uses => uses.Key, StringComparer.Ordinal)
                .Take(KvOldKeyStatus.CountMax).Select(uses => new KvOldKeyStatus
                {
                    Recipient = uses.Key,
                    NeededUntil = uses.Any(use => use.Until is null) ? null : uses.Max(use => use.Until),
                    Missing = uses.Any(use => use.IsMissing) ? true : null,
                }),
        ];
        return old.Length > 0 ? old : null;
    }

    /// <summary>Sentences to append to a condition's message.</summary>
    public string Describe(IEnumerable<KvOldKeyStatus>? old) => string.Concat(old?.Select(key =>
        $" Older backups need the private key of {key.Recipient} until " +
        (key.NeededUntil is { } time ? $"about {time:u}" : "they are deleted") +
        (key.Missing == true ? $", but the Secret {Secret} lacks it." : ".")) ?? []);

    private static string RecipientOf(byte[] identity)
    {
        byte[] key = new byte[X25519.PointSize];
        X25519.GeneratePublicKey(identity, key);
        return Bech32.Encode(key, "age");
    }
}
