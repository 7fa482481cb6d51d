using Org.BouncyCastle.Crypto.Digests;
using Org.BouncyCastle.Crypto.Parameters;
using Org.BouncyCastle.Crypto.Signers;
using Org.BouncyCastle.Math;
using Org.BouncyCastle.Math.EC;
using SHA256 = System.Security.Cryptography.SHA256;

namespace Kv.Backup.Cli.Age;

/// <summary>Signs with an age identity, so that its recipient alone can verify. age has no signatures, but its keys are
/// points of Curve25519. So this is ECDSA with SHA-256 and a deterministic nonce (RFC 6979) over Wei25519, which is
/// that curve in Weierstrass form (draft-ietf-lwig-curve-representations). A signature is r and s, 32 bytes each.
/// </summary>
internal static class AgeSignature
{
    private static readonly BigInteger Prime = BigInteger.Two.Pow(255).Subtract(BigInteger.ValueOf(19));

    private static readonly BigInteger Order =
        BigInteger.Two.Pow(252).Add(new BigInteger("14def9dea2f79cd65812631a5cf5d3ed", 16));

    /// <summary>The coefficient A of the Montgomery form, divided by 3. Adding it to u gives x.</summary>
    private static readonly BigInteger Shift =
        BigInteger.ValueOf(486662).Multiply(BigInteger.Three.ModInverse(Prime)).Mod(Prime);

    private static readonly ECDomainParameters Domain = CreateDomain();

    public static byte[] Sign(byte[] identity, byte[] message)
    {
        // X25519 clamps the key in the same way.
        byte[] scalar = [.. identity];
        scalar[0] &= 0xF8;
        scalar[^1] = (byte)((scalar[^1] & 0x7F) | 0x40);
        var signer = new ECDsaSigner(new HMacDsaKCalculator(new Sha256Digest()));
        signer.Init(forSigning: true, new ECPrivateKeyParameters(ToNumber(scalar).Mod(Order), Domain));
        BigInteger[] pair = signer.GenerateSignature(SHA256.HashData(message));
        return PlainDsaEncoding.Instance.Encode(Order, pair[0], pair[1]);
    }

    public static bool Verify(byte[] recipient, byte[] message, byte[] signature)
    {
        try
        {
            BigInteger[] pair = PlainDsaEncoding.Instance.Decode(Order, signature);

            // A recipient has only one coordinate, which two points share.
            ECPoint point = ToPoint(Domain.Curve, ToNumber(recipient));
            return Array.Exists([point, point.Negate()], each =>
            {
                var verifier = new ECDsaSigner();
                verifier.Init(forSigning: false, new ECPublicKeyParameters(each, Domain));
                return verifier.VerifySignature(SHA256.HashData(message), pair[0], pair[1]);
            });
        }
        catch (ArgumentException)
        {
            return false; // The signature is malformed, or no identity has this recipient.
        }
    }

    // With s for the shift, a = 1 - 3s^2 and b = 2s^3 - s. The base point has u = 9.
    private static ECDomainParameters CreateDomain()
    {
        BigInteger a = BigInteger.One.Subtract(BigInteger.Three.Multiply(Shift.Pow(2))).Mod(Prime);
        BigInteger b = BigInteger.Two.Multiply(Shift.Pow(3)).Subtract(Shift).Mod(Prime);
        var cofactor = BigInteger.ValueOf(8);
        var curve = new FpCurve(Prime, a, b, Order, cofactor);
        return new ECDomainParameters(curve, ToPoint(curve, BigInteger.ValueOf(9)), Order, cofactor);
    }

    // The prefix 3 selects the point with an odd y.
    private static ECPoint ToPoint(ECCurve curve, BigInteger u) =>
        curve.DecodePoint([3, .. curve.FromBigInteger(u.Add(Shift).Mod(Prime)).GetEncoded()]);

    private static BigInteger ToNumber(byte[] littleEndian) => new(sign: 1, [.. Enumerable.Reverse(littleEndian)]);
}
