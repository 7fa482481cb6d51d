using Kv.Server.Crypto;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Configuration;

/// <summary>Parses and validates <c>--auth-token</c>.</summary>
internal static class TokenRules
{
    private const string Name = "auth-token";

    /// <summary>Returns the JWT settings, or null if JWT is not used. If the flag is invalid, records an error and
    /// returns null.</summary>
    public static JwtSettings? Read(Settings settings, Func<string, byte[]> read)
    {
        string text = settings.Text(Name);
        string[] parts = text.Split(',');
        try
        {
            if (parts[0] == "jwt")
                return ReadJwt(parts[1..], read, settings.Notices);
            if (parts[0] != "simple")
                settings.Faults.Add($"--{Name}: auth: invalid auth options (\"{text}\")");
        }
        catch (JwtKeyException fault)
        {
            settings.Faults.Add($"--{Name}: {fault.Message}");
        }

        return null;
    }

    private static JwtSettings ReadJwt(string[] options, Func<string, byte[]> read, List<ConfigurationNotice> notices)
    {
        var unknown = new List<string>();
        var jwt = JwtSettings.Read(options, read, unknown);
        if (unknown.Count > 0)
            notices.Add(new(LogLevel.Warning, "unknown JWT options", "keys", string.Join(',', unknown)));
        if (!jwt.Key.CanSign)
        {
            notices.Add(new(LogLevel.Information,
                "this member can verify JWT tokens but cannot issue them: --auth-token has no priv-key"));
        }

        return jwt;
    }
}
