using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using k8s.Models;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;

namespace Kv.Operator.Access.Revocation;

/// <summary>The contents of the Secret that stores a <see cref="CertificateRegister"/>, as compressed JSON.</summary>
internal sealed record StoredRegister(CertificateRecord[] Certificates, SalvagedList? Salvaged = null)
{
    public const string Key = Names.CertificateRegisterKey;

    public RevokedUser[]? Users { get; init; }

    /// <summary>The fingerprint of the last copy of the source's register that was added to this one.</summary>
    public string? SourceCopy { get; init; }

    /// <returns>Null if the Secret is missing or damaged.</returns>
    public static StoredRegister? Read(V1Secret? secret)
    {
        if (secret?.Data is not { } data || !data.TryGetValue(Key, out byte[]? compressed))
            return null;
        try
        {
            var stored = JsonSerializer.Deserialize(PackedData.Unpack(compressed), RegisterJson.Default.StoredRegister);
            if (stored is null || Array.Exists(stored.Certificates, record => record is null))
                return null;
            if (Array.Exists(stored.Users ?? [], user => user is null || !Base64.IsValid(user.Issuer)))
                return null;

            // The result is not needed. The call shows that the members will get a valid list.
            _ = RevocationList.Of(stored.Certificates.Where(record => record.RevokedAt is not null));
            return stored;
        }
        catch (Exception exception) when (exception is InvalidDataException or JsonException or FormatException
            or ArgumentException or CryptographicException)
        {
            return null;
        }
    }

    public byte[] ToBytes() =>
        PackedData.Pack(JsonSerializer.SerializeToUtf8Bytes(this, RegisterJson.Default.StoredRegister));
}

/// <summary>The revocation list that the members had when the register was lost. It stays in force until its
/// certificates have expired.</summary>
internal sealed record SalvagedList(string Pem, DateTimeOffset Until);

[JsonSerializable(typeof(StoredRegister))]
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
internal sealed partial class RegisterJson : JsonSerializerContext;
