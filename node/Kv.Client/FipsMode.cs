using System.Security.Cryptography;

namespace Kv.Client;

/// <summary>Recognizes an OpenSSL that is in FIPS mode but has no FIPS provider, as in a container on a FIPS kernel.
/// Every hash and handshake then fails, with errors that do not name the cause.</summary>
public static class FipsMode
{
    public const string MissingProvider =
        "OpenSSL cannot compute SHA-256, which happens in FIPS mode without a FIPS provider. Install the provider, or "
        + "turn FIPS mode off for this program: set OPENSSL_FORCE_FIPS_MODE=0 in the default images and on Ubuntu, "
        + "or remove fips=yes from OpenSSL's configuration";

    public static bool LacksProvider()
    {
        try
        {
            SHA256.HashData([0]);
            return false;
        }
        catch (CryptographicException)
        {
            return true;
        }
    }

    /// <summary>Whether a missing provider can explain a failure of this process.</summary>
    public static bool IsCause() => HasUsedOpenSsl() && LacksProvider();

    /// <summary>Runs a command, and names the cause if it fails for lack of a provider. Many commands need no OpenSSL,
    /// so the check must neither stop them nor load it.</summary>
    /// <returns>The exit code.</returns>
    public static async Task<int> ExplainFailureAsync(Func<Task<int>> command)
    {
        int exitCode = 1;
        try
        {
            exitCode = await command();
        }
        catch (Exception fault) when (IsCause())
        {
            await Console.Error.WriteLineAsync($"Error: {fault.Message}");
        }

        if (exitCode != 0 && IsCause())
            await Console.Error.WriteLineAsync($"Error: {MissingProvider}");
        return exitCode;
    }

    private static bool HasUsedOpenSsl()
    {
        try
        {
            return File.ReadLines("/proc/self/maps").Any(line => line.Contains("/libcrypto", StringComparison.Ordinal));
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
